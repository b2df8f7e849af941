/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The values of the `delivery` section, which limits when and where a profile installs. */
#pragma once

#include "profiles/schema/patterns.h"

#include <time.h>

extern const struct rf_pattern rf_pattern_expiry, rf_pattern_cutoff, rf_pattern_serial, rf_pattern_system_uuid;

/* The last second covered by a text of rf_pattern_expiry; a date alone covers its whole day in UTC. -1 if there is no
 * such date. */
time_t rf_expiry_time(const char *text);

/* The moment named by a text of rf_pattern_cutoff (`node.restore.before`): a date alone is its midnight, and a time
 * without a zone is UTC. -1 if there is no such date. */
time_t rf_cutoff_time(const char *text);
