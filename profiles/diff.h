/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The values in which two profiles differ, with tokens and passwords masked. */
#pragma once

#include "base/core/json.h"
#include "profiles/yaml/node.h"

/* [{"key": "guests[crm].memory", "old", "new"}], with short printable texts, and null for what is not set. A list of
 * single values has an entry for each one that is added or removed. The documents need not be valid profiles. The
 * settings of a missing `backup` section read "(backups are off)". The caller owns the array. */
json_t *rf_profile_diff(const rf_node *before, const rf_node *after);

/* One of those entries as a line without its end. The caller frees it. */
char *rf_profile_change_text(const json_t *change);
