/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a node has learned about its membership since it booted. */
#pragma once

#include "postinstall/model/cluster.h"

/* Records that the stored placement is current, so guests may start. Clears the recorded problem. */
int rf_cluster_confirm(const char *root, rf_error **err);

/* Records whether this node is alone in a pair; see rf_cluster_guest_confirmed. */
int rf_cluster_mark_alone(const char *root, bool alone, rf_error **err);

/* Records why founding, joining or confirming failed, for the plan and for `status`. */
void rf_cluster_problem_record(const char *root, const rf_error *error);

/* Fails with the recorded problem or, if there is none, with what a node in this state has to do. Returns 0 for a
 * confirmed member. */
int rf_cluster_problem(const rf_cluster *cluster, rf_error **err);

/* Keeps the other members' latest answers (rf_rpc_all's object) for `status` and alerts, which then need not wait for a
 * dead member. The caller owns the loaded object, which is NULL before the first synchronization. */
void rf_cluster_answers_record(const char *root, const json_t *answers);
json_t *rf_cluster_answers_load(const char *root);

/* Whether the bundle or the confirmation changed in a way that affects the plan since rf_cluster_mark_applied. */
bool rf_cluster_needs_apply(const char *root);
int rf_cluster_mark_applied(const char *root, rf_error **err);
