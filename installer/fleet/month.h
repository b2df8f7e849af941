/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What happened on a node in one month, from its event log. */
#pragma once

#include "base/core/json.h"

/* {"backups", "backups_failed", "tests", "tests_failed", "updates", "incidents": [{"time", "title", "message"}]} for
 * `month` ("2030-01", UTC), "incidents_omitted" if there are too many, and "since" if the log begins after its start.
 * `events` is the output of `events --json`. The caller owns the result. Pure. */
json_t *rf_fleet_month(const json_t *events, const char *month);
