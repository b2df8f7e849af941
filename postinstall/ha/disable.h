/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Ways out of high availability. All run on the guest's host, under the node lock. */
#pragma once

#include "postinstall/ha/context.h"

/* Copies the disk back to an image file, with one shutdown, and releases the replicas. Repeatable. */
int rf_ha_disable(struct rf_ha *ha, const char *name, rf_error **err);

/* Before `guest delete`: releases the replicas of a guest that has left the profile and is off, and refuses for any
 * other that has some. Does nothing for an ordinary guest. */
int rf_ha_delete(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* Declares this node's replica current although its peer, which must be down, may have later writes. */
int rf_ha_promote(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);
