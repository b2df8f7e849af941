/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The periodic check of the node's health: alerts, the heartbeat, events and metrics. */
#pragma once

#include "base/core/json.h"
#include "base/core/lock.h"
#include "base/run/event.h"
#include "profiles/schema/profile.h"

#include <time.h>

/* The profile is read leniently: alerts matter most when something is wrong. */
struct rf_monitor {
    rf_profile *profile;
    json_t *state;
    struct rf_lock lock;
};

/* Loads the profile and the state of the alerts into a zeroed struct. If it `writes`, it waits for other writers. */
int rf_monitor_open(struct rf_monitor *monitor, bool writes, rf_error **err);
void rf_monitor_close(struct rf_monitor *monitor);
#define rf_automonitor RF_CLEANUP(rf_monitor_close)

/* Checks the node once and delivers the results. */
int rf_monitor_run(rf_error **err);
