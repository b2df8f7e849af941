/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Patterns of the cluster's timers and devices. */
#pragma once

#include "profiles/schema/patterns.h"

extern const struct rf_pattern rf_pattern_interval, rf_pattern_watchdog;

/* The seconds of an interval such as "15min", "2h" or "1d"; 0 for anything else, and for NULL. */
unsigned rf_interval_seconds(const char *text);
#define RF_INTERVAL_REGEX "^[1-9][0-9]{0,3} ?(m|min|minutes?|h|hours?|d|days?)$"
