/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Brings this node's part of high availability in line with the bundle. Converts no disk and needs no node lock. */
#pragma once

#include "postinstall/cluster/rpc.h"
#include "postinstall/ha/context.h"

/* Replicas, the stack, Pacemaker's configuration, placement and free space. Does nothing on a node without any. */
int rf_ha_converge(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

/* Before `node` is removed from the cluster: fails if that would endanger a guest, and stops the stack on it if it is
 * online, since it would otherwise reset itself. */
int rf_ha_before_remove(const rf_cluster *cluster, rf_runner *runner, const char *node, rf_error **err);

/* The verb "ha-leave", which that calls. */
int rf_verb_ha_leave(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
