/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Brings the revocations of postinstall/model/revocations.h to guests, the VPN and the other nodes. No function here
 * needs the node lock, so a departed user does not have to wait for a long `apply`. */
#pragma once

#include "base/run/step.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/model/node.h"

/* Updates this node's VPN and runs the hooks of its guests in parallel: those with pending entries, or with `all` every
 * one. Returns {PLACE: REASON} for what still lacks an entry; the caller owns it. `leaver` is a GUID or
 * NULL; guests that have not handed over that user's files are in the member RF_ENFORCE_HANDOVER, in the same form. */
json_t *rf_enforce_here(const rf_node_model *model, rf_runner *runner, bool all, const char *leaver);

/* The same with `all` on every node of the cluster. */
json_t *rf_enforce_everywhere(const rf_node_model *model, rf_runner *runner, const char *leaver);

/* Exchanges entries with the cluster's bundle. A hook of `cluster sync`. */
int rf_enforce_share(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

#define RF_ENFORCE_HANDOVER "@handover" /* also carries `leaver` in the verb's arguments */
#define RF_ENFORCE_VERB "revocations"   /* its arguments are the caller's list, its result that of rf_enforce_here */
