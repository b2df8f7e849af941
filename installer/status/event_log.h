/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the node's event log. */
#pragma once

#include "base/core/json.h"

/* The last `limit` events that are "done" or "failed", oldest first, from `path` and its rotated predecessor. Their
 * "handover" and "log" are left out. The caller owns the array; NULL and *err if a file cannot be read. */
json_t *rf_event_log_tail(const char *path, size_t limit, rf_error **err);
