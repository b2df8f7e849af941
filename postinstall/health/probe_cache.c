/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/probe_cache.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/model/record.h"
#include "postinstall/probe/probe.h"

#include <string.h>

static char *directory_of(const struct rf_node_guest *guest)
{
    return rf_record_directory(rf_guest_record(guest, RF_REC_PROBE_RESULT));
}

/* One file per probe, so that concurrent checks cannot bring back each other's older results. */
static char *path_of(const struct rf_node_guest *guest, size_t index)
{
    rf_autofree char *directory = directory_of(guest);
    return rf_format("%s/%zu.json", directory, index);
}

void rf_probe_cache_store(const struct rf_node_guest *guest, const json_t *result, time_t now)
{
    rf_autojson json_t *copy = json_deep_copy(result);
    json_object_set_new(copy, "checked", json_integer(now));
    rf_autofree char *directory = directory_of(guest);
    for (size_t i = 0; i < guest->recipe->probes_count; i++) {
        rf_autofree char *path = path_of(guest, i);
        if (rf_json_is(result, "probe", guest->recipe->probes[i].name) && rf_make_dirs(directory, 0700, NULL) == 0)
            rf_json_save(path, copy, NULL);
    }
}

static json_t *load_result(const struct rf_node_guest *guest, size_t index, time_t now)
{
    const struct rf_recipe_probe *probe = &guest->recipe->probes[index];
    rf_autofree char *path = path_of(guest, index);
    rf_autojson json_t *result = rf_record_load_from(RF_REC_PROBE_RESULT, path, NULL);
    if (!rf_json_is(result, "probe", probe->name))
        return json_pack("{s:s,s:s,s:s,s:b}", "probe", probe->name, "state", "unknown", "words", "not checked yet",
                         "stale", 1);
    const json_int_t age = now - rf_json_integer(result, "checked", 0);
    const json_int_t limit = rf_status_logs_in(probe) ? RF_LOGIN_FRESH_SECONDS : RF_PROBE_FRESH_SECONDS;
    json_object_set_new(result, "stale", json_boolean(llabs(age) > limit));
    return RF_STEAL(result);
}

json_t *rf_probe_cache_load(const struct rf_node_guest *guest, time_t now)
{
    /* Other programs in the guest, such as cloud-init's status, are checked only on request. */
    const bool all_count = !rf_guest_settled(guest) || !rf_status_asks(guest, RF_ASK_BY_NODE);
    json_t *results = json_array(), *oldest = NULL;
    bool failed = false, stale = guest->recipe->probes_count == 0;
    for (size_t i = 0; i < guest->recipe->probes_count; i++) {
        const struct rf_recipe_probe *probe = &guest->recipe->probes[i];
        json_t *result = load_result(guest, i, now), *checked = json_object_get(result, "checked");
        failed |= !rf_json_is(result, "state", rf_health_name(RF_HEALTH_OK)) && !rf_json_is(result, "state", "unknown");
        if (all_count || rf_status_selects(probe, RF_ASK_LOGINS))
            stale |= rf_json_true(result, "stale");
        if (checked && (all_count || rf_status_selects(probe, RF_ASK_BY_NODE)) &&
            (!oldest || json_integer_value(checked) < json_integer_value(oldest)))
            oldest = checked;
        json_array_append_new(results, result);
    }
    return json_pack("{s:o,s:b,s:b,s:O*}", "probes", results, "failed", failed, "stale", stale, "checked", oldest);
}
