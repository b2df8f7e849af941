/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The single writer: every change of the bundle runs on the leader, one at a time. There is no election. */
#pragma once

#include "postinstall/cluster/rpc.h"

struct rf_change {
    json_t *bundle;        /* the newest one, to be edited in place */
    const json_t *args;    /* also read by the leader itself: "minority" and "without" (struct rf_cluster_update) */
    const json_t *answers; /* of the other members, just now; see rf_rpc_result */
};

/* Edits change->bundle, or refuses. */
typedef int rf_edit(const struct rf_change *change, rf_error **err);

/* Fails unless this node and those in `answers` are a majority of the members, not counting `without` (or NULL). */
int rf_cluster_majority(const rf_cluster *cluster, const json_t *answers, const char *without, rf_error **err);

/* Runs `edit` on this node, which must be the leader, and distributes the result. The body of a verb. */
int rf_leader_commit(const struct rf_rpc_request *request, rf_edit *edit, json_t **ret_version, rf_error **err);

/* Calls `verb` on the leader, and fetches the bundle whose version it returns, if any. */
int rf_leader_ask(const rf_cluster *cluster, rf_runner *runner, const char *verb, const json_t *args, rf_error **err);

/* From any member: commits here if this node leads, else calls `verb`, which commits the same edit on the leader.
 * On success this node has the result. */
int rf_leader_submit(const rf_cluster *cluster, rf_runner *runner, const char *verb, rf_edit *edit, const json_t *args,
                     rf_error **err);

/* Starts a new epoch with this node as the leader and tells the members in `answers` that replied. */
int rf_leader_seize(const rf_cluster *cluster, rf_runner *runner, const json_t *answers, rf_error **err);
