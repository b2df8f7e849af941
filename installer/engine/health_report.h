/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's state for alerts and metrics. Unlike `status`, it asks no guest, so it is cheap and cannot hang on one. */
#pragma once

#include "profiles/schema/profile.h"

/*
 * {"time", "version", "arrays", "disks", "smart", "updates", "alerts", "cluster", "backup", "last_run"} as in `status`,
 * "space": {"system" or "images": {"size", "free"}}, and either "guests": [{"name", "healthy", "outage", "hostname",
 * "expires", "certificate_warning"}] or "guests_error". SMART values may be an hour old. The caller owns it.
 */
json_t *rf_health_report(const rf_profile *profile);

/* {KEY: MESSAGE} for everything in the report that needs an administrator. Problems that cannot be checked now are
 * taken over from `before`. The caller owns it. Pure. */
json_t *rf_health_problems(const json_t *report, const json_t *before);
