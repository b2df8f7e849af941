/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The watchdog with which SBD resets a node that has lost quorum. */
#pragma once

#include "base/run/command.h"
#include "profiles/schema/profile.h"

/* The device of that kind below `root` ("/dev/watchdog0"), or NULL. The caller frees it. */
char *rf_watchdog_find(const char *root, enum rf_fencing kind);

/* The same on this node; loads softdog if the profile chooses it. NULL and *err if there is none. */
char *rf_watchdog_require(rf_runner *runner, enum rf_fencing kind, rf_error **err);

/* Why a node without a hardware watchdog is refused. */
#define RF_WATCHDOG_MISSING                                                                                            \
    "this node has no hardware watchdog, so it cannot be fenced; enable one in the firmware or the virtual server, "   \
    "or set `cluster.fencing: softdog`"
