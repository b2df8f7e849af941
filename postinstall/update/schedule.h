/* SPDX-License-Identifier: GPL-3.0-or-later */
/* When the node updates and reboots, in its local time. All functions are pure but for reading the time zone. */
#pragma once

#include "profiles/schema/upkeep.h"

#include <time.h>

/* When the maintenance window that is open at `now` opened; 0 if none is. */
time_t rf_window_opened(const struct rf_updates *updates, time_t now);

/* Whether an automatic update is due: in the three hours from `at` and in the window, once each if it succeeds, and
 * hourly if it fails. `succeeded` and `attempted` are the times of the last runs, or 0. */
bool rf_update_due(const struct rf_updates *updates, time_t succeeded, time_t attempted, time_t now);
