/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changes one node, then five at a time, and stops at the first that fails or gets worse. A node's health from before
 * its change is kept on disk until it has passed, so that a repeated run begins with that node and judges it the same.
 */
#pragma once

#include "installer/fleet/task.h"

/* Sorts the fleet's nodes into the order of a rollout. Call it after asking them, and before opening the batch. */
void rf_rollout_order(struct rf_fleet *fleet);

/* For `apply`: reads the profiles of the nodes that need one, or of `all`, and marks the other tasks as unchanged. */
void rf_rollout_profiles(struct rf_fleet_batch *batch, bool all);

/* Signs the action and rolls it out to the untouched tasks. Fails only if nothing could be sent. */
int rf_rollout(struct rf_fleet_batch *batch, const char *action, rf_error **err);
