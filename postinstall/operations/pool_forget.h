/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Giving up a pool, so that it can be created again and its guests restored. */
#pragma once

#include "postinstall/model/node.h"

/* Under the node lock. Refuses a working pool that has a guest's disk, and unless `confirmed`, any pool that still has
 * a disk. Appends the guests that have lost a disk to the array `affected`, also if it fails later. Writes nothing to
 * the pool. Returns 1 if its volumes stay connected until a reboot, and otherwise 0. */
int rf_pool_give_up(const rf_node_model *model, const char *pool, bool confirmed, json_t *affected, rf_error **err);

/* The refusal of a pool that the node does not have. Returns -1. */
int rf_pool_fail_unknown(const char *pool, rf_error **err);
