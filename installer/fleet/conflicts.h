/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds values that two customers must not share, as after copying a profile. */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/profile.h"

/* Starts as zeroes. */
struct rf_conflicts {
    json_t *seen;
    json_t *files; /* {FILE: a key of it that conflicts} */
};

/* Compares the profile with the earlier ones. Each warning names both files, but not the value. */
void rf_conflicts_add(struct rf_conflicts *conflicts, const rf_profile *profile, rf_problems *warnings);

void rf_conflicts_clear(struct rf_conflicts *conflicts);
