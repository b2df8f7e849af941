/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Corosync: who votes, its configuration, and the votes that are present now. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/cluster.h"

#define RF_COROSYNC_FILE "/etc/corosync/corosync.conf"
#define RF_COROSYNC_KEY RF_STATE_CLUSTER "/corosync.key"

/* Whether the witness votes: it is set up, and the number of members is even. Pure. */
bool rf_corosync_uses_witness(const rf_cluster *cluster);

/* The votes of the members that have joined, and the witness's. Pure. */
unsigned rf_corosync_votes(const rf_cluster *cluster);

/* The text of RF_COROSYNC_FILE, the same on all members. Pure; the caller frees it. */
char *rf_corosync_config(const rf_cluster *cluster);

/* All zero if Corosync does not run. */
struct rf_quorum {
    unsigned present, required;
    bool witness; /* its vote is among those present */
};

/* From the output of `corosync-quorumtool -s`, and by running it. */
struct rf_quorum rf_quorum_parse(const char *text);
struct rf_quorum rf_quorum_query(rf_runner *runner);

/* Whether the members that are online now would be quorate under the configuration for `cluster`. */
bool rf_corosync_may_reload(const rf_cluster *cluster, rf_runner *runner);
