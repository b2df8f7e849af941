/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Prometheus' text format. */
#pragma once

#include "base/core/json.h"

/* The gauges for a health report and its problems (installer/engine/health_report.h). The caller frees the text. Pure. */
char *rf_metrics_text(const json_t *report, const json_t *problems);
