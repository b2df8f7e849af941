/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Updates, disk health, alert channels and hardening in `richtfest status`. */
#pragma once

#include "profiles/schema/profile.h"

/* The running boot environment's number, or 0. */
unsigned rf_running_root(void);

/* rf_smart_summary, plus "name" and "identity", for each of `disks` (rf_disks_json) that has SMART. The caller owns it. */
json_t *rf_smart_json(const json_t *disks);

/* The same, up to an hour old: SMART commands can stall a disk's queue, so they are not sent every few minutes. */
json_t *rf_smart_cached(const json_t *disks, time_t now);

/* Adds "updates", "smart" (cached if `recorded`), "alerts" and "security" to a status that has "disks". */
void rf_upkeep_status_add(json_t *status, const rf_profile *profile, bool recorded);

/* Those keys as lines of text. The caller frees it. Pure. */
char *rf_upkeep_status_text(const json_t *status);
