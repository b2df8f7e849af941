/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Brings the revocations of postinstall/model/revocations.h to guests, the VPN and the other nodes. No function here
 * needs the node lock, so a departed user does not have to wait for a long `apply`. */
#pragma once

#include "base/run/step.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/model/node.h"

/* Updates this node's VPN and runs the hooks of its guests in parallel: those with pending entries, or with `all` every
 * one. Returns {PLACE: REASON} for what still lacks an entry; the caller owns it. */
json_t *rf_enforce_here(const rf_node_model *model, rf_runner *runner, bool all);

/* The same with `all` on every node of the cluster. */
json_t *rf_enforce_everywhere(const rf_node_model *model, rf_runner *runner);

/* Exchanges entries with the cluster's bundle. A hook of `cluster sync`. */
int rf_enforce_share(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

#define RF_ENFORCE_VERB "revocations" /* its arguments are the caller's list, its result that of rf_enforce_here */
