/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps replication in line with the profile and the bundle. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* The sync hook, which runs every minute: retires stale guests, starts the transfers that are due in the background,
 * and deletes the copies and bitmaps that are no longer wanted. Needs no node lock. */
int rf_replication_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

/* Whether this node should send a point of the guest now. */
bool rf_replication_due(const struct rf_node_guest *guest);

/* Whether a copy of guest `name` on this node is still needed. `point` is NULL if it is incomplete. */
bool rf_copy_wanted(const rf_node_model *model, const char *name, const json_t *point);

/* Adds `replicate/NAME` for this node's guests whose replication starts, changes its standby or ends. Pure. */
void rf_replication_plan_add(const rf_node_model *model, rf_plan *plan);
