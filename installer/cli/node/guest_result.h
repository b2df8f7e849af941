/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The result of a guest command that has no steps of its own. */
#pragma once

#include "base/run/event.h"
#include "profiles/schema/profile.h"

/* Logs a "done" event for the step "ACTION/GUEST" in the node's event log. Prints that event if `json`, and otherwise
 * `message` as a line. */
void rf_guest_result(const rf_profile *profile, const char *action, const char *guest, const char *message, bool json);

/* For --json: prints the run's "started" event, and sends all other output to standard error from now on. */
rf_events *rf_guest_events_begin(void);

/* Prints the last event unless `events` is NULL, and then the error, if any. Frees both, and returns the exit status. */
int rf_guest_events_end(rf_events *events, rf_error *error);
