/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/event_log.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/event.h"

#include <string.h>

enum { LOG_MAX = 16 * RF_EVENT_FILE_MAX }; /* the log is rotated only between runs */

static bool is_result(const json_t *event)
{
    const char *state = rf_json_string(event, "state") ?: "";
    return rf_json_string(event, "time") &&
           (strcmp(state, rf_state_name(RF_DONE)) == 0 || strcmp(state, rf_state_name(RF_STATE_FAILED)) == 0);
}

/* Parses from the end, and skips lines that a power cut has torn. */
static int prepend_from(const char *path, size_t limit, json_t *events, rf_error **err)
{
    rf_autofree char *text = NULL;
    size_t end = 0;
    if (json_array_size(events) >= limit || !rf_exists(path))
        return 0;
    if (rf_read_file(path, LOG_MAX, &text, &end, err) < 0)
        return -1;
    while (end && json_array_size(events) < limit) {
        const char *newline = memrchr(text, '\n', end - 1);
        const size_t start = newline ? (size_t)(newline - text) + 1 : 0;
        rf_autojson json_t *event = json_loadb(text + start, end - start, 0, NULL);
        end = start;
        if (!is_result(event))
            continue;
        json_object_del(event, "handover");
        json_object_del(event, "log");
        json_array_insert(events, 0, event);
    }
    return 0;
}

json_t *rf_event_log_tail(const char *path, size_t limit, rf_error **err)
{
    rf_autojson json_t *events = json_array();
    rf_autofree char *rotated = rf_format("%s.1", path);
    if (prepend_from(path, limit, events, err) < 0 || prepend_from(rotated, limit, events, err) < 0)
        return NULL;
    return RF_STEAL(events);
}
