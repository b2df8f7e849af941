/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Once a guest has lost its disks, those that a failover, repair or move has put aside may be its newest data. */
#pragma once

#include "postinstall/operations/supersede.h"

/* A sentence if a member that answers has such disks, written after the data of `incoming`; otherwise NULL. The caller
 * frees it. The guest's node must be in a cluster. */
char *rf_kept_disks_newer(rf_runner *runner, const struct rf_node_guest *guest, const struct rf_supersession *incoming);
