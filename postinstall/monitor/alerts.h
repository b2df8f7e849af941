/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides what each channel is sent. Alerts are states, not events: a channel gets the difference between the node's
 * problems and what it has received, so a failed delivery needs no queue. All functions are pure.
 *
 * Problems are an object {KEY: MESSAGE}. A channel's record is {KEY: {"message", "since", "sent"}}.
 */
#pragma once

#include "base/core/json.h"

#include <time.h>

#define RF_ALERT_REMINDER_SECONDS (24 * 3600)

/* Adds a problem to the object. Control characters become spaces, and a long message is cut. */
void rf_problem_set(json_t *problems, const char *key, const char *format, ...) RF_PRINTF(3, 4);

/* Notes `problems` in `record` and returns what is due: an array of {"key", "message", "state"}, with the state
 * "problem", "reminder" or "resolved". The caller owns it. */
json_t *rf_alerts_due(json_t *record, const json_t *problems, time_t now, bool reminders);

/* Notes that `due` was delivered. */
void rf_alerts_sent(json_t *record, const json_t *due, time_t now);

/* One message for all of `due`. The caller frees both. */
char *rf_alerts_subject(const char *hostname, const json_t *due);
char *rf_alerts_body(const json_t *due);
