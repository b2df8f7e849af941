/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Prometheus' text format. */
#pragma once

#include "base/core/json.h"

/* The value at a dotted path such as "backup.jobs", borrowed; NULL if there is none. Pure. */
const json_t *rf_report_value(const json_t *json, const char *path);

/* The gauges for a report (installer/engine/health_report.h) and its open alerts. The caller frees the text. Pure. */
char *rf_metrics_text(const json_t *report, const json_t *alerts);
