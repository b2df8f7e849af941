/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The latest result of each probe, kept until the node reboots, for `status --recorded`. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

#define RF_PROBE_FRESH_SECONDS 600        /* the node repeats its own probes every three minutes */
#define RF_LOGIN_FRESH_SECONDS (2 * 3600) /* and logins hourly */

/* Stores one result of rf_health_ask. A result that cannot be stored becomes stale, so this does not fail. */
void rf_probe_cache_store(const struct rf_node_guest *guest, const json_t *result, time_t now);

/*
 * {"probes": [RESULT], "failed": BOOL, "stale": BOOL, "checked": TIME}. Each result also has "checked" (seconds since
 * 1970) and "stale"; one that was never stored has the state "unknown". The guest is stale if a probe is that the node
 * repeats periodically. Its "checked" is that of the oldest probe that the node runs itself. The caller owns it.
 */
json_t *rf_probe_cache_load(const struct rf_node_guest *guest, time_t now);
