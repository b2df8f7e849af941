/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/bundle.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/logins.h"
#include "postinstall/model/record.h"

#include <string.h>

static int compare_number(const json_t *left, const json_t *right, const char *key)
{
    const json_int_t a = rf_json_integer(left, key, 0), b = rf_json_integer(right, key, 0);
    return (a > b) - (a < b);
}

int rf_bundle_compare(const json_t *left, const json_t *right)
{
    const char *a = rf_json_string(left, "leader"), *b = rf_json_string(right, "leader");
    int order = compare_number(left, right, "epoch");
    if (!order && a && b) /* two takeovers from the same epoch */
        order = strcmp(a, b);
    return order ? order : compare_number(left, right, "serial");
}

json_t *rf_bundle_version(const json_t *bundle)
{
    return json_pack("{s:I,s:s?,s:I}", "epoch", rf_json_integer(bundle, "epoch", 0), "leader",
                     rf_json_string(bundle, "leader"), "serial", rf_json_integer(bundle, "serial", 0));
}

json_t *rf_bundle_entry(const json_t *bundle, const char *section, const char *key)
{
    return json_object_get(json_object_get(bundle, section), key);
}

void rf_bundle_patch(json_t *target, const json_t *patch)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)patch, key, value)
    {
        if (json_is_null(value)) {
            json_object_del(target, key);
        } else if (json_is_object(value)) {
            if (!json_is_object(json_object_get(target, key)))
                json_object_set_new(target, key, json_object());
            rf_bundle_patch(json_object_get(target, key), value);
        } else {
            json_object_set_new(target, key, json_deep_copy(value));
        }
    }
}

char *rf_bundle_mismatch(const json_t *actual, const json_t *expect)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)expect, key, value)
    {
        const json_t *found = json_object_get(actual, key);
        rf_autofree char *below = rf_bundle_mismatch(found, value);
        if (below)
            return rf_format("%s.%s", key, below);
        if (!json_is_object(value) && !json_equal(found ? found : json_null(), value))
            return rf_strdup(key);
    }
    return NULL;
}

/* A domain member is created once its controller is provisioned, and enrolled again if that was restored. */
static json_t *provisioned_guests(const json_t *bundle)
{
    json_t *guests = json_object(), *value;
    const char *set;
    json_object_foreach(json_object_get(bundle, "files"), set, value)
    {
        rf_autofree char *settled = rf_format("%s/settled.json", set), *born = rf_format("%s/born", set);
        if (rf_bundle_entry(value, "entries", settled))
            json_object_set_new(guests, set,
                                json_pack("s?", rf_json_string(rf_bundle_entry(value, "entries", born), "data")));
    }
    return guests;
}

static void add_logins(json_t *shared, const json_t *bundle)
{
    const char *file;
    json_t *entry;
    json_object_foreach(json_object_get(rf_bundle_entry(bundle, "files", "ca"), "entries"), file, entry)
    {
        if (rf_is_login_file(file))
            json_object_set(shared, file, entry);
    }
}

char *rf_bundle_digest(const json_t *bundle)
{
    rf_autojson json_t *shared = rf_cluster_bundle_public(bundle);
    json_object_del(shared, "serial");
    json_object_del(shared, "joining");
    json_object_set_new(shared, "provisioned", provisioned_guests(bundle));
    json_object_set(shared, "vpn", rf_bundle_entry(bundle, "files", "vpn"));
    add_logins(shared, bundle);
    json_object_set(shared, "sections", json_object_get(bundle, "sections"));
    rf_autosecret char *text = json_dumps(shared, JSON_COMPACT | JSON_SORT_KEYS);
    char *digest = rf_alloc(RF_SHA256_HEX);
    rf_sha256(text, strlen(text), digest);
    return digest;
}

int rf_bundle_lock(const char *root, const char *name, struct rf_lock *ret_lock, rf_error **err)
{
    return rf_record_lock(rf_record(root, RF_LOCK_BUNDLE, name), "richtfest cluster", ret_lock, err);
}

char *rf_bundle_objection(const char *current, const char *next)
{
    rf_autoproblems rf_problems before = {0}, after = {0};
    rf_autoprofile rf_profile *valid = rf_profile_parse("", current, strlen(current), &before);
    rf_autoprofile rf_profile *changed = valid ? rf_profile_parse("", next, strlen(next), &after) : NULL;
    if (!valid || changed)
        return NULL;
    return rf_format("%s: %s", after.items[0].key ? after.items[0].key : "profile", after.items[0].text);
}
