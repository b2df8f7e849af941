/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What one node knows about its own part of high availability:
 *   {"votes", "quorum", "witness", "timing", "fencer"}, and for a replica
 *   {"connection", "disk", "peer_disk", "synced", "records", "libvirt", "memory"}; or {"error"}.
 * "witness" is false if the node could not rely on the witness's vote. Release cb1405d8 lacks that, "timing" and
 * "libvirt", and answers only about a replica.
 */
#pragma once

#include "postinstall/cluster/rpc.h"
#include "postinstall/ha/context.h"

/* The report of a member, which may be this node. `replica` may be NULL. The caller owns it. */
json_t *rf_ha_report_of(const rf_cluster *cluster, rf_runner *runner, const struct rf_cluster_member *member,
                        const struct rf_replica *replica);

/* Whether the node would keep its quorum if another one left. Pure. */
bool rf_ha_report_spare_vote(const json_t *report);

/* The verb "ha-state". */
int rf_verb_ha_state(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err);
