/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes of the node's stored profile by commands. The caller holds the node lock. */
#pragma once

#include "base/run/step.h"
#include "profiles/edit.h"

#define RF_BASE_CHANGED "the profile has changed meanwhile, so nothing was applied; try again"

/* Fetches what other members have changed, and fails unless the stored text then has the SHA-256 `base`. */
int rf_stored_require_base(rf_runner *runner, const char *base, rf_error **err);

/* Edits the stored profile and shares it with the cluster, without applying anything. It is for a command that has
 * made, or is about to make, that change itself. */
int rf_stored_edit(const struct rf_step_env *env, const struct rf_edits *edits, rf_error **err);
