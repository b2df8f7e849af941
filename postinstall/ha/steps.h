/* SPDX-License-Identifier: GPL-3.0-or-later */
/* High availability in a node's plan: the step `ha`, and `ha/NAME` for each guest whose `ha` key changes something. */
#pragma once

#include "postinstall/ha/context.h"

/* Adds the key "ha" to the facts of a node. */
void rf_ha_facts(json_t *facts, const char *root);

/* Adds a problem for each guest that cannot be highly available on this node. Pure. */
void rf_ha_check(const rf_node_model *model, const json_t *facts, rf_problems *problems);

/* Adds the node's step, and those of guests that have left the profile. Pure. */
void rf_ha_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan);

/* Adds the step of a guest on this node, if it needs one. */
void rf_ha_guest_plan_add(const struct rf_node_guest *guest, rf_plan *plan);

/* Adds the step `replicas/NAME` if the guest has new data disks. It leaves the guest off for the step above. Pure. */
void rf_ha_disks_plan_add(const struct rf_node_guest *guest, rf_plan *plan);

/* Whether the step `ha/NAME` starts a replicated guest that is kept off, whose definition may therefore change first.
 * Pure. */
bool rf_ha_guest_starts(const struct rf_node_guest *guest);

/* Whether the guest is between its image files and its replicas, so that only these two steps can run. Pure. */
bool rf_ha_guest_in_transit(const struct rf_node_guest *guest, const json_t *facts);

/* For `cluster sync`: rf_ha_converge, and starts `apply` once the cluster is ready for a guest that waits. */
int rf_ha_sync_hook(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
