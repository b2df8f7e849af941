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

/* The changes among the `alerts` of a judged `report` that report.url has not received, as rf_alerts_due returns them.
 * There are no reminders. The caller owns the array. */
json_t *rf_monitor_due(json_t *state, const json_t *report, const json_t *alerts, time_t now);

/* Emits one event for each of `due`, and notes in `state` that it was sent. */
void rf_monitor_emit(rf_events *events, json_t *state, const json_t *due, time_t now);
