/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is known of each probe over time: since when it says what it says, and its last error. Kept in the guest's state. */
#pragma once

#include "postinstall/model/node.h"

/* Adds to each result of rf_health_ask "since" (when it began to say this) and, where there ever was one, "error": {"words", "at"};
 * and remembers what has changed. What can't be written is asked again the next time: no failure. */
void rf_probe_record(const struct rf_node_guest *guest, json_t *results);

/* Whether a probe has failed at its last check, and began to fail after the guest last passed a run's health step. */
bool rf_probe_failing(const struct rf_node_guest *guest);

/* What was known of its logins says nothing any more: it does not run, or all of its probes have just said ok. */
void rf_login_forget(const struct rf_node_guest *guest);
