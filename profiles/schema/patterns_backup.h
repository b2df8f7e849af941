/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Value formats of the `backup` section. */
#pragma once

#include "profiles/schema/schema.h"

extern const struct rf_pattern rf_pattern_repository, rf_pattern_hours;
extern const struct rf_choice rf_prune_choices[], rf_test_choices[], rf_restore_choices[];
