/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which nodes `fleet backup` asks, and what their success leaves out. */
#pragma once

#include "installer/fleet/task.h"

/* Skips the nodes that make no backups, or fails them if their files say that they should. */
void rf_fleet_backup_select(const struct rf_fleet_batch *batch);

/* After the requests, fails each node that has left out a guest or whose repository has known damage. Prints the
 * nodes' backup alerts and drift, and returns them as {NODE: {"warnings": [TEXT]}}, which the caller owns. */
json_t *rf_fleet_backup_review(struct rf_fleet_batch *batch);
