/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fetches newer bundles from other members. Needs no node lock and leaves the `cluster` snapshot unchanged. */
#pragma once

#include "postinstall/cluster/rpc.h"

/* Fetches and activates the bundle of `member`, if its `version` is newer than the stored one. */
int rf_cluster_pull(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
                    const json_t *version, rf_error **err);

/* Fetches the newest bundle that a reachable member has. Unreachable members are not an error. *ret_answers
 * (optional, owned by the caller) is rf_rpc_all's object: a member answered if its entry has "result". */
int rf_cluster_sync(const rf_cluster *cluster, rf_runner *runner, json_t **ret_answers, rf_error **err);
