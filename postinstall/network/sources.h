/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The profile's source lists as nftables matches. */
#pragma once

#include "profiles/schema/upkeep.h"

#define RF_METRICS_PORT "9100"

/* Appends the rule "MATCH `action`" for each source. Loopback gets none: every table accepts it first. Pure. */
void rf_sources_rules(char **text, const struct rf_sources *sources, const char *action);
