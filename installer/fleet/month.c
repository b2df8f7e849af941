/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/month.h"

#include "base/core/memory.h"
#include "base/core/printable.h"

#include <fnmatch.h>
#include <string.h>

enum { INCIDENTS_MAX = 500 };

static const struct {
    const char *key, *step, *state;
} counters[] = {{"backups", "backup/*", "done"},
                {"backups_failed", "backup@(/+([!/])|-node)", "failed"},
                {"tests", "backup-test/*", "done"},
                {"tests_failed", "backup-test/*", "failed"},
                {"updates", "update", "done"}};

static bool matches(const json_t *event, const char *month, const char *state)
{
    return rf_starts_with(rf_json_field(event, "time"), month) && *rf_json_field(event, "step") &&
           rf_json_is(event, "state", state);
}

static json_t *day_of(const json_t *event)
{
    rf_autofree char *day = rf_printable(rf_format("%.10s", rf_json_field(event, "time")));
    return json_string(day);
}

/* Repeated failures of one step on one day are one incident. */
static json_t *incidents(const json_t *events, const char *month, size_t *ret_count)
{
    rf_autojson json_t *seen = json_object();
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        rf_autofree char *key =
            rf_printable(rf_format("%.10s %s", rf_json_field(event, "time"), rf_json_field(event, "step")));
        if (!matches(event, month, "failed") || json_object_get(seen, key))
            continue;
        rf_autofree char *title =
            rf_printable(rf_format("%.80s", rf_json_string(event, "title") ?: rf_json_field(event, "step")));
        rf_autofree char *message = rf_format("%s: %.300s", title, rf_json_field(event, "message"));
        message[strcspn(message, "\n")] = '\0';
        json_object_set(seen, key, json_true());
        if (json_array_size(list) < INCIDENTS_MAX)
            json_array_append_new(list, json_pack("{s:o,s:s,s:s}", "time", day_of(event), "title", title, "message",
                                                  rf_printable(message)));
    }
    *ret_count = json_object_size(seen);
    return list;
}

json_t *rf_fleet_month(const json_t *events, const char *month)
{
    const json_t *first = json_array_get(events, 0);
    size_t all;
    json_t *report = json_pack("{s:o,s:o*}", "incidents", incidents(events, month, &all), "since",
                               !first || strcmp(rf_json_field(first, "time"), month) > 0 ? day_of(first) : NULL);
    if (all > INCIDENTS_MAX)
        json_object_set_new(report, "incidents_omitted", json_integer((json_int_t)all - INCIDENTS_MAX));
    for (size_t k = 0; k < RF_COUNT(counters); k++) {
        json_int_t count = 0;
        for (size_t i = 0; i < json_array_size(events); i++)
            count += matches(json_array_get(events, i), month, counters[k].state) &&
                     fnmatch(counters[k].step, rf_json_field(json_array_get(events, i), "step"),
                             FNM_PATHNAME | FNM_EXTMATCH) == 0;
        json_object_set_new(report, counters[k].key, json_integer(count));
    }
    return report;
}
