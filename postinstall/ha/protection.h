/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Whether a guest would survive the loss of its node now:
 *   {"protected": BOOL, "reason": CODE, "detail": TEXT, "nodes": [A, B], "active": NODE, "standby": NODE}
 * "reason" and "detail" are present if it would not. Whatever cannot be confirmed counts as unprotected.
 */
#pragma once

#include "postinstall/ha/context.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/report.h"

#define RF_PROTECTION_NO_SPARE_VOTE "no-spare-vote"

/* The reports are those of report.h. */
struct rf_protection_input {
    const struct rf_pacemaker *pacemaker;
    const struct rf_replica *replica;
    const json_t *local;   /* of this node; NULL if it has no replica */
    const json_t *standby; /* of the node that would take over */
    uint64_t memory;       /* that the standby node needs */
    const json_t *active;  /* of the node that runs it */
    const char *obstacle;  /* why the standby node could not run this kind of guest; or NULL */
    const char *candidate; /* for a guest in a shared pool, the member to judge as the standby node; or NULL */
};

/* The verdict; the caller owns it. Pure. */
json_t *rf_protection_judge(const struct rf_protection_input *input);

/* Collects the input, asking the other nodes, and judges it. */
json_t *rf_protection_query(const rf_cluster *cluster, rf_runner *runner, const struct rf_pacemaker *pacemaker,
                            const struct rf_replica *replica, uint64_t memory);

/* What the standby node needs for all guests that would fail over together with this one. Pure. */
uint64_t rf_protection_memory(const rf_node_model *model, const struct rf_pacemaker *pacemaker,
                              const struct rf_replica *replica);

/* The member that gets the second replica of a guest on `host`. NULL and the reason in *ret_why (the caller frees it)
 * if the cluster is not ready for that. Pure. */
const char *rf_protection_choose(const rf_cluster *cluster, const struct rf_pacemaker *pacemaker, const char *host,
                                 char **ret_why);

/* Adds "ha" to each object in status's two lists whose guest has, or should have, replicas. */
void rf_protection_add(const rf_node_model *model, rf_runner *runner, json_t *here, json_t *elsewhere);

/* Fails with RF_BAD_MACHINE and the reason unless `node` may stop its stack now: every other node keeps its quorum,
 * with the witness's vote on each, and every replicated guest that should run is protected. Succeeds without HA. */
int rf_protection_may_leave(const rf_node_model *model, rf_runner *runner, const char *node, rf_error **err);

/* Appends the line for such a guest, if it has one. */
void rf_protection_append(char **text, const json_t *guest);
