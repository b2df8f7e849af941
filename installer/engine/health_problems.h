/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From the health report to the one list of problems, and from that to alerts. All functions are pure. */
#pragma once

#include "base/core/json.h"

#include <time.h>

/*
 * Runs rf_checks and adds to `report`: "problems": [{"key", "message", "fails", "check", "subject", "alert_delay"}],
 * "healthy" and, if anything is known to be broken, "unhealthy". "check" is the row's key. Problems that cannot be
 * checked now are taken over from the open alerts in `state` (rf_notify_load, or NULL), without a "check".
 */
void rf_health_judge(json_t *report, const json_t *state);

/* {KEY: MESSAGE} for a judged report's problems, except those whose "alert_delay" has not passed. `state` (may be NULL)
 * remembers since when these have lasted. The caller owns the result. */
json_t *rf_health_alerts(const json_t *report, json_t *state, time_t now);

/* Those of `alerts` that `monitor` sends to report.url; `reported` is the record of what it has sent. The caller
 * owns the result. */
json_t *rf_health_events(const json_t *report, const json_t *alerts, const json_t *reported);

/* A judged report's problems and its verdict as lines of text. The caller frees it. */
char *rf_health_text(const json_t *report);
