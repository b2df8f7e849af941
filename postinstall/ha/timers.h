/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The timers that detect a failed node and fence it. They depend on each other, so they come as presets. */
#pragma once

#include "profiles/schema/profile.h"

/* A node that is cut off learns of its lost quorum within sync_ms and is reset within watchdog_seconds after that. The
 * others wait longer than both together. */
struct rf_timers {
    const char *name;  /* the value of cluster.timing */
    unsigned token_ms; /* Corosync's: a node that is silent for so long has failed */
    unsigned vote_ms;  /* the quorum device's `timeout`; the witness drops a silent node after 1.2 times that */
    unsigned sync_ms;  /* its `sync_timeout`; SBD distrusts the quorum if this exceeds the watchdog's timeout */
    unsigned watchdog_seconds;
    unsigned wait_seconds; /* stonith-watchdog-timeout */
};

/* Indexed by enum rf_timing. */
extern const struct rf_timers rf_timers[];
