/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Corosync: who votes, its configuration, and the votes that are present now. */
#pragma once

#include "base/run/command.h"
#include "postinstall/ha/timers.h"
#include "postinstall/model/cluster.h"

#define RF_COROSYNC_FILE "/etc/corosync/corosync.conf"
#define RF_COROSYNC_KEY RF_STATE_CLUSTER "/corosync.key"

/* Whether the witness votes: it is set up, and the number of members is even. Pure. */
bool rf_corosync_uses_witness(const rf_cluster *cluster);

/* Whether a pair's survivor keeps that vote while the witness is unreachable (qdevice.h). Pure. */
bool rf_corosync_last_man_standing(const rf_cluster *cluster);

/* The votes of the members that have joined, and the witness's. Pure. */
unsigned rf_corosync_votes(const rf_cluster *cluster);

/* The text of RF_COROSYNC_FILE. Pure; the caller frees it. */
char *rf_corosync_config(const rf_profile *profile, const rf_cluster *cluster, const struct rf_timers *timers);

/* The text with which Corosync starts, before it loads `config`. Pure; the caller frees it. */
char *rf_corosync_config_at_start(const char *config);

/* Corosync cannot change a link's address, only remove the link and add it again. If going from `loaded` to `config`
 * removes a second address: `config` without second links; else NULL. Pure; the caller frees it. */
char *rf_corosync_config_between(const char *loaded, const char *config);

/* All zero if Corosync does not run. */
struct rf_quorum {
    unsigned present, required;
    bool witness; /* its vote is among those present */
};

/* From the output of `corosync-quorumtool -s`. */
struct rf_quorum rf_quorum_parse(const char *text);

/* By running it. The witness counts only if it still answers. */
struct rf_quorum rf_quorum_query(rf_runner *runner);

/* Whether the members that are online now would be quorate under the configuration for `cluster`. */
bool rf_corosync_may_reload(const rf_cluster *cluster, rf_runner *runner);

/* Link 0 is the mesh, link 1 joins the second addresses. */
struct rf_corosync_link {
    bool configured, connected;
    unsigned microseconds; /* the lowest latency seen */
};

/* The state of this node's links, to be passed to rf_corosync_link. NULL if Corosync does not run. The caller frees
 * it. */
char *rf_corosync_links(rf_runner *runner);

/* One link to the member with this index. Pure. */
struct rf_corosync_link rf_corosync_link(const char *links, unsigned index, unsigned link);
