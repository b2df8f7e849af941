/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The quorum device: the daemon on each node that casts the witness's vote. With the algorithm lms it keeps casting the
 * vote while the witness is unreachable. That is safe only because a node that boots does not ask for the vote before
 * it has met its peer: /usr/lib/richtfest/qdevice waits for that, or for rf_qdevice_go_alone.
 */
#pragma once

#include "postinstall/ha/context.h"

#include <time.h>

#define RF_QDEVICE_UNIT "corosync-qdevice.service"

/* All zero if the daemon does not run. */
struct rf_qdevice {
    bool running, lms;
    bool connected;       /* the witness has answered within the last heartbeats */
    unsigned tie_breaker; /* a node's index; 0: the lowest */
};

/* From the output of `corosync-qdevice-tool -s -v` at the time `now`, and by running it. */
struct rf_qdevice rf_qdevice_parse(const char *text, time_t now);
struct rf_qdevice rf_qdevice_query(rf_runner *runner);

/* Whether the daemon runs with the settings that the profile and the cluster call for, so that no restart is due. */
bool rf_qdevice_current(const rf_profile *profile, const rf_cluster *cluster, rf_runner *runner);

/* Starts, stops or restarts the daemon to match `loaded`, the configuration that Corosync has read. */
int rf_qdevice_follow(const struct rf_ha *ha, const char *loaded, rf_error **err);

/* Whether this node has no quorum because it waits for its peer. */
bool rf_qdevice_waiting(const rf_cluster *cluster, rf_runner *runner);

/* Ends that wait. The caller guarantees that the peer is off. */
int rf_qdevice_go_alone(rf_error **err);
