/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides when `richtfest update` installs and reboots. `record` is rf_update_record's. */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/upkeep.h"

#include <time.h>

/* What the decisions depend on. */
struct rf_update_timing {
    const struct rf_updates *updates;
    bool unattended;  /* run by the timer */
    bool reboot;      /* an administrator has allowed a reboot */
    const char *root; /* "" on a node */
    unsigned running; /* the boot environment */
    time_t now;
    double uptime; /* in seconds */
};

/* The timing of this node at this moment. It borrows `updates`. */
struct rf_update_timing rf_update_timing_now(const struct rf_updates *updates, bool unattended, bool reboot);

/* Starts a run: forgets why the last one had to wait, and notes since when updates are automatic. */
void rf_update_begin(struct rf_update_timing timing, json_t *record);

/* Whether to install updates now. */
bool rf_update_wanted(struct rf_update_timing timing, const json_t *record);

/* Whether the run may take a cluster member out of service. */
bool rf_update_may_leave(struct rf_update_timing timing);

/* Whether a reboot is required and allowed now. Notes in `record` since when it is required. */
bool rf_update_reboot_wanted(struct rf_update_timing timing, json_t *record);

/* Whether the list of pending updates is old enough to be fetched again, also without automatic updates. Pure. */
bool rf_update_check_wanted(struct rf_update_timing timing, const json_t *record);
