/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The network and the clock in `richtfest status`. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* Why no gateway is reachable after up to `seconds`, with a remedy; NULL if one is. The caller frees it. */
char *rf_network_problem(rf_runner *runner, double seconds);

/* {"healthy", "problem": TEXT or null, "default_routes": [{"interface", "gateway", "reachable"}],
 *  "clock_synchronized", "warnings": [TEXT]}. Warnings leave the node healthy. The caller owns it. */
json_t *rf_network_status(void);

/* The same as lines of text. The caller frees it. */
char *rf_network_status_text(const json_t *status);
