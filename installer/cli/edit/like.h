// SPDX-License-Identifier: GPL-3.0-or-later
/* `guest add --like`: the hardware of a VM that is about to be imported. */
#pragma once

#include "base/run/command.h"
#include "profiles/edit.h"

/* Adds the edits that give the guest at `prefix` what these files say. `files` are those of `guest import`, and end with
 * NULL. */
int rf_edits_like(struct rf_edits *edits, const char *prefix, const char *const *files, rf_runner *runner,
                  rf_error **err);
