/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The session and the LUN of a pool of kind iscsi. `pool` is its record. */
#pragma once

#include "base/core/json.h"

/* Logs in unless there is a session, and waits for the LUN. `password` is for CHAP, or NULL. */
int rf_iscsi_login(const json_t *pool, const char *password, rf_error **err);

/* The LUN's device, which the caller frees. Fails while the session is down, when reading would hang. */
char *rf_iscsi_device(const json_t *pool, rf_error **err);

/* Makes the kernel read the LUN's size and cache mode again. */
int rf_iscsi_refresh(const char *device, rf_error **err);

/* As for a disk: fails unless the LUN has no signature, and only zeros in its first and last MiB. */
int rf_iscsi_require_blank(const json_t *pool, const char *device, rf_error **err);
