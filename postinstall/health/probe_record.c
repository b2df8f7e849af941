/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/probe_record.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/health/probe_cache.h"
#include "postinstall/model/record.h"

#include <string.h>
#include <time.h>

static char *now_text(void)
{
    char text[32];
    time_t seconds = time(NULL);
    struct tm utc;
    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &utc));
    return rf_strdup(text);
}

static bool same(const json_t *left, const json_t *right, const char *key)
{
    const char *a = rf_json_string(left, key), *b = rf_json_string(right, key);
    return a && b && strcmp(a, b) == 0;
}

/* One probe's new result with what was known of it; true where that is news. */
static bool complete(json_t *result, const json_t *before, const char *now)
{
    bool fine = rf_json_is(result, "state", "ok"), same_state = same(before, result, "state");
    json_t *error = json_object_get(before, "error");
    bool new_error = !fine && !json_object_get(result, "booting") && !same(error, result, "words");
    json_object_set_new(result, "since", json_string(same_state ? rf_json_string(before, "since") : now));
    if (new_error)
        json_object_set_new(result, "error",
                            json_pack("{s:s,s:s}", "words", rf_json_string(result, "words"), "at", now));
    else if (error)
        json_object_set(result, "error", error);
    return new_error || !same_state;
}

/* What is kept: everything but the words of what works, which may change each time. */
static json_t *kept(const json_t *result)
{
    json_t *one =
        json_pack("{s:O,s:O}", "state", json_object_get(result, "state"), "since", json_object_get(result, "since"));
    if (json_object_get(result, "error"))
        json_object_set(one, "error", json_object_get(result, "error"));
    return one;
}

void rf_probe_record(const struct rf_node_guest *guest, json_t *results)
{
    rf_autofree char *now = now_text();
    rf_autojson json_t *before = rf_record_load(rf_guest_record(guest, RF_REC_PROBES));
    rf_autojson json_t *after = before ? json_copy(before) : json_object(); /* not all are asked each time */
    bool news = false;
    for (size_t i = 0; i < json_array_size(results); i++) {
        json_t *result = json_array_get(results, i);
        const char *name = rf_json_string(result, "probe");
        news |= complete(result, json_object_get(before, name), now);
        json_object_set_new(after, name, kept(result));
        rf_probe_cache_store(guest, result, time(NULL));
    }
    if (news)
        rf_record_save(rf_guest_record(guest, RF_REC_PROBES), after, NULL);
}

bool rf_probe_failing(const struct rf_node_guest *guest)
{
    rf_autojson json_t *probes = rf_record_load(rf_guest_record(guest, RF_REC_PROBES));
    rf_autojson json_t *health = rf_record_load(rf_guest_record(guest, RF_REC_HEALTH));
    for (size_t i = 0; i < guest->recipe->probes_count; i++) {
        const json_t *probe = json_object_get(probes, guest->recipe->probes[i].name);
        const char *since = rf_json_string(probe, "since");
        if (since && !rf_json_is(probe, "state", "ok") && strcmp(since, rf_json_field(health, "since")) > 0)
            return true;
    }
    return false;
}

void rf_login_forget(const struct rf_node_guest *guest)
{
    rf_record_remove(rf_guest_record(guest, RF_REC_LOGINS), NULL);
}
