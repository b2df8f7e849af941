/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a change of the profile does: the effect of each value, and whether it needs confirmation. */
#pragma once

#include "profiles/schema/profile.h"

/* rf_profile_diff's entries, each with an "effect" and perhaps a "risk" (see docs/reference/editing.md).
 * `before` may be gleaned. `facts` are the node's, or NULL; with them, entries with "outside" name the changes by hand
 * that applying resets. Reads only recipes. The caller owns the array. */
json_t *rf_changes(const rf_profile *before, const rf_profile *after, const json_t *facts);

/* One entry as a line, and a second line for its risk, without a final line break. The caller frees it. */
char *rf_change_text(const json_t *change, const char *indent);

/* The sentence for an entry's risk, or NULL. */
const char *rf_change_risk(const json_t *change);
