/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The result of a guest command that has no steps of its own. */
#pragma once

#include "profiles/schema/profile.h"

/* Logs a "done" event for the step "ACTION/GUEST" in the node's event log. Prints that event if `json`, and otherwise
 * `message` as a line. */
void rf_guest_result(const rf_profile *profile, const char *action, const char *guest, const char *message, bool json);
