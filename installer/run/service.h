// SPDX-License-Identifier: GPL-3.0-or-later
/* Runs a command for someone else, as a transient service: beyond the caller's environment, limits and signals. */
#pragma once

#include "base/core/json.h"

/* Replaces this process, and passes on its standard streams and the exit status. `words` follow "richtfest" and end
 * with NULL. `actor` (installer/run/actor.h) goes into the audit log. Returns only on failure. */
int rf_service_exec(const json_t *actor, const char *const *words, rf_error **err);
