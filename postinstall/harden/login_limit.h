/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Limits Cockpit's failed logins per client address. The firewall cannot, because one connection carries any number of
 * attempts; pam_faillock counts per account, which would let strangers lock an administrator out.
 */
#pragma once

#include "base/core/json.h"
#include "base/core/paths.h"

#include <time.h>

#define RF_LOGIN_LIMIT_FILE RF_RUN_DIR "/cockpit-logins.json"
#define RF_LOGIN_ATTEMPTS 10
#define RF_LOGIN_BLOCK_SECONDS 600 /* attempts are forgotten this long after the last one that was allowed */

/* Counts an attempt before its password is checked, so that parallel ones cannot exceed the limit. Returns the seconds
 * for which `client` (may be NULL) is still blocked, 0 if it may try, or -1. An IPv6 /64 counts as one client. */
long rf_login_attempt(const char *path, const char *client, time_t now, rf_error **err);

/* Forgets the client's attempts. */
int rf_login_succeeded(const char *path, const char *client, time_t now, rf_error **err);

/* The clients that are blocked now, as an array of strings. The caller owns it. */
json_t *rf_login_blocked(const char *path, time_t now);
