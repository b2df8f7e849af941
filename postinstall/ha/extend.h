/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds data disks to a highly available guest, as further volumes of its DRBD resource. */
#pragma once

#include "postinstall/ha/context.h"

/* On the guest's host, under the node lock; resumes after an interruption. Allocates the storage while the guest runs,
 * then shuts it down. The guest stays off until rf_ha_activate, so that it can be defined with its new disks first. */
int rf_ha_extend(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err);

/* Hands the DRBD resource back to Pacemaker if an interrupted rf_ha_extend may have left it in maintenance mode. */
int rf_ha_extend_end(rf_runner *runner, const struct rf_replica *replica, rf_error **err);
