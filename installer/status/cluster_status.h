/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Cluster membership in `status`, and the view of all nodes in `status --cluster`. */
#pragma once

#include "postinstall/cluster/rpc.h"
#include "postinstall/model/node.h"

/* {"id", "state", "leader", "healthy", "problem"} of this node; NULL if it is standalone or locked. A member also has
 * "peers": [{"node", "reachable"}] and "majority" as of its last synchronization, and "witness": {"endpoint", "votes"}
 * while Corosync runs with one. */
json_t *rf_membership_json(const rf_profile *profile, rf_runner *runner);

/* The same as lines of text; "" for NULL. The caller frees it. Pure. */
char *rf_membership_text(const json_t *membership);

/* Asks the other members for their status and merges the answers with `own`, this node's. They use recorded
 * results if `own` does. The caller owns it. */
json_t *rf_cluster_status(const rf_profile *profile, const rf_cluster *cluster, rf_runner *runner, const json_t *own);

/* The merge alone; `answers` is rf_rpc_all's object. docs/reference/cluster.md lists the keys. Pure. */
json_t *rf_cluster_status_json(const rf_profile *profile, const rf_cluster *cluster, const json_t *own,
                               const json_t *answers);

/* The same as tables. The caller frees it. Pure. */
char *rf_cluster_status_text(const json_t *status);

/* The verb "status": this node's `status --json`. */
int rf_verb_status(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
