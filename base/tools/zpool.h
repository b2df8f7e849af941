/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The state of the zpool of a storage pool. The caller frees each result. */
#pragma once

#include "base/core/json.h"

/* Such as "ONLINE", "DEGRADED" or "SUSPENDED"; NULL unless it is imported. Never hangs. */
char *rf_zpool_state(const char *pool);

/* Its object in `zpool status --json`, with flat "vdevs". Fails unless it is imported and does I/O. */
json_t *rf_zpool_status(const char *pool, rf_error **err);

/* Whether such an object shows a running resilver. Pure. */
bool rf_zpool_resilvers(const json_t *status);
