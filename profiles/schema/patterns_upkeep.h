/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Patterns and list elements of the sections in schema_upkeep.h. */
#pragma once

#include "profiles/schema/schema.h"

extern const struct rf_pattern rf_pattern_source, rf_pattern_join_source, rf_pattern_time, rf_pattern_window,
    rf_pattern_smtp_server, rf_pattern_smtp_user;
extern const struct rf_table rf_webhook_table;
extern const struct rf_pattern rf_pattern_public_source; /* an address, a network or "vpn" */
