/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What applying the profiles would change. */
#pragma once

#include "installer/fleet/task.h"

/* Fetches the stored profiles and the plans of the untouched tasks, after rf_rollout_profiles, and prints them. Returns
 * {NODE: {"drift", "changes", "plan"}}, which the caller owns. */
json_t *rf_fleet_plans(struct rf_fleet_batch *batch, FILE *out, rf_error **err);

/* The document in the output of a `pull`; NULL if there is none. The caller frees it. */
rf_node *rf_fleet_pulled(const struct rf_fleet_task *task);

/* The printable steps in a task's answer to "plan". The caller frees them. */
char *rf_fleet_plan_steps(const struct rf_fleet_task *task);

/* Says, without a line end, which other members a change of the node's shared settings reaches. */
void rf_fleet_print_peers(const struct rf_fleet_node *node, FILE *out);
