/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps `mesh`, `routing` and `front` of a cluster member. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Adds the digests of these steps' files to the facts' "files" object. */
void rf_cluster_network_facts(json_t *files, const char *root);

/* Adds the steps; none for a standalone node. Pure. */
void rf_cluster_network_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan);

/* Follows a change of members or leader without the node lock, once the steps have run. A removed node gives up its
 * tunnels and the front role. */
int rf_cluster_network_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
