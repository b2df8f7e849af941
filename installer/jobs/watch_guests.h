/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The periodic checks of the node's guests. */
#pragma once

#include "base/run/event.h"
#include "postinstall/model/node.h"

/* Checks the guests and reports changes in their health. Changes guests only while the node lock is free. */
int rf_watch_guests(rf_error **err);

/* Checks that users can log in, for rf_watch_guests to report. Does nothing while the node lock is held. */
int rf_watch_logins(rf_error **err);

/* Probes the guests; `alone` says that the node lock was free before. Otherwise only crashed guests are reported.
 * Returns 1 and rf_outage_judge's array, which the caller owns, or 0 if a command took the lock during the probes. */
int rf_watch_judge(const rf_node_model *model, bool alone, json_t **ret_news, rf_error **err);

/* Emits one event for each change in a guest's health (`news`) or certificate (`renewals`). */
void rf_watch_emit(rf_events *events, const json_t *news, const json_t *renewals);
