/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Membership and placement in the plan. `apply` founds, joins and publishes before it plans, because each of them
 * changes the plan; these steps announce that work, and report it if it has not succeeded. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Whether the node has, or is about to create, the cluster's shared state; true for a standalone node. Pure. */
bool rf_cluster_ready(const rf_node_model *model);

/* Adds the step `cluster`; none for a standalone node. Pure. */
void rf_cluster_plan_add(const rf_node_model *model, rf_plan *plan);

/* Whether the plan may create, define and start the guest. Pure. */
bool rf_placement_planned(const struct rf_node_guest *guest);

/* The same; if the guest is this node's but has to wait, adds the step `placement/NAME`, which says why. Pure. */
bool rf_placement_plan_add(const struct rf_node_guest *guest, rf_plan *plan);

/* For a guest whose domain controller is on another node: adds a step that requires that to be provisioned. Pure. */
void rf_remote_directory_plan_add(const struct rf_node_guest *guest, bool provisioned, rf_plan *plan);
