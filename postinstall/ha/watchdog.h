/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The watchdog with which SBD resets a node that has lost quorum. */
#pragma once

#include "base/run/command.h"
#include "postinstall/ha/timers.h"

/* A device of that kind below `root` ("/dev/watchdog0") that can reset the node in time: the one with the identity
 * `preferred` (may be NULL), else the first. NULL if there is none. The caller frees it. */
char *rf_watchdog_choose(const char *root, enum rf_fencing kind, const char *preferred, const struct rf_timers *timers);

/* The first one that suits the standard timers. */
char *rf_watchdog_find(const char *root, enum rf_fencing kind);

/* The profile's choice on this node; loads softdog if needed. NULL and *err if there is none. */
char *rf_watchdog_require(rf_runner *runner, const rf_profile *profile, const struct rf_timers *timers, rf_error **err);

/* Why a node without a hardware watchdog is refused. */
#define RF_WATCHDOG_MISSING                                                                                            \
    "this node has no hardware watchdog that can reset it within 15 s, so it cannot be fenced; enable one in the "     \
    "firmware or the virtual server, or set `cluster.fencing: softdog`"
