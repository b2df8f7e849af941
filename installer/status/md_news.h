/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What mdadm's monitor said last of each array that is not well, for `richtfest status`: the kernel tells how an array is, and not since when or by
 * which disk. It has a file of its own, as the last run has (installer/status/last_run.h). */
#pragma once

#include "base/core/json.h"
#include "base/run/event.h"

/* Keeps each failure of an array (installer/status/md_event.h) in `path` (0600, written atomically) until the array is whole again; what comes in between,
 * as the progress of a rebuild, changes nothing. `event` is mdadm's word for what is emitted: "DegradedArray" does not take the place of the failure that
 * says which member is lost. Several processes may do it at once: each waits for `path`.lock. Where the file can't be written,
 * that is said on standard error. */
rf_sink *rf_sink_md_news(const char *path, const char *event);

/* {"md/data": {"at": TIME, "message", "event"}}; an empty object where nothing is known or the file can't be read. Reads only. The caller owns it. */
json_t *rf_md_news_json(const char *path);

/* Is the last that was said of the array ("data") that it does not run any more? Reads only. */
bool rf_md_news_gone(const char *path, const char *array);

/* For people, a line for each array that is not well now (raid/disk/arrays.h), or is not there any more; empty where there is none. Pure; the caller
 * frees it. */
char *rf_md_news_text(const json_t *news, const json_t *arrays);
