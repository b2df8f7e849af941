/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/user_entries.h"

#include "base/core/json.h"
#include "base/core/memory.h"

#include <string.h>
#include <time.h>
#include <uuid.h>

enum { RENAMES_MAX = 100, RETIRED_DIGITS = 8 };

static bool is_disabled(const json_t *entry)
{
    return rf_json_true(entry, "disabled");
}

json_int_t rf_entry_next_time(const json_t *previous)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    const json_int_t at = (json_int_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    const json_int_t before = rf_json_integer(previous, "at", 0);
    return at > before ? at : before + 1;
}

/* Release 0.2.0 keeps `renamed` when it writes a newcomer's entry. */
bool rf_entry_is_live(const json_t *entry)
{
    return entry && (*rf_json_field(entry, "id") || !*rf_json_field(entry, "renamed"));
}

static const char *key_of(const json_t *entries, const char *id)
{
    const char *key, *found = NULL;
    json_t *entry;
    json_object_foreach((json_t *)entries, key, entry)
    {
        if (id && *id && rf_json_is(entry, "id", id) &&
            (!found || rf_json_integer(entry, "at", 0) > rf_json_integer(json_object_get(entries, found), "at", 0)))
            found = key;
    }
    return found;
}

static bool is_another(const json_t *entry, const char *id)
{
    return id && *id && *rf_json_field(entry, "id") && !rf_json_is(entry, "id", id) && !rf_json_true(entry, "by_name");
}

json_t *rf_entry_of(const json_t *entries, const char *key, const char *id)
{
    json_t *entry = json_object_get(entries, key_of(entries, id) ?: key);
    return rf_entry_is_live(entry) && !is_another(entry, id) ? entry : NULL;
}

const char *rf_entry_successor(const json_t *entries, const char *key)
{
    for (unsigned i = 0; i < RENAMES_MAX; i++) {
        const json_t *entry = json_object_get(entries, key);
        if (!entry || rf_entry_is_live(entry))
            break;
        key = rf_json_field(entry, "renamed");
    }
    return key;
}

static bool had_name(const json_t *entry, const char *name)
{
    const json_t *former = json_object_get(entry, "former");
    return rf_json_contains(former, name);
}

/* Earlier releases recorded no devices. */
static bool may_own(const json_t *entry, const char *device)
{
    const json_t *devices = json_object_get(entry, "devices");
    return !json_is_array(devices) || rf_json_contains(devices, device) ||
           rf_json_contains(json_object_get(entry, "presumed"), device);
}

const char *rf_entry_retired_as(const json_t *entries, const char *name)
{
    const char *suffix = strrchr(name, '.'), *key;
    json_t *entry;
    if (!suffix || strlen(++suffix) != RETIRED_DIGITS)
        return NULL;
    json_object_foreach((json_t *)entries, key, entry)
    {
        if (rf_json_integer(entry, "retired", 0) && rf_starts_with(rf_json_field(entry, "id"), suffix))
            return key;
    }
    return NULL;
}

const char *rf_entry_other_owner(const json_t *entries, const json_t *own, const char *device)
{
    const char *key;
    json_t *entry;
    if (rf_json_contains(json_object_get(own, "devices"), device))
        return NULL;
    json_object_foreach((json_t *)entries, key, entry)
    {
        if (rf_entry_is_live(entry) && !rf_json_integer(entry, "retired", 0) &&
            rf_json_contains(json_object_get(entry, "devices"), device))
            return key;
    }
    return NULL;
}

bool rf_entries_block(const json_t *entries, const char *name, const char *device)
{
    const char *key;
    json_t *entry;
    json_object_foreach((json_t *)entries, key, entry)
    {
        if (is_disabled(entry) && rf_entry_is_live(entry) && !rf_json_integer(entry, "retired", 0) &&
            (strcmp(key, name) == 0 ? !rf_entry_other_owner(entries, entry, device)
                                    : had_name(entry, name) && may_own(entry, device)))
            return true;
    }
    return false;
}

/* An entry always has all its members, because merging keeps those that a newer entry lacks. `removed` belongs to the
 * name, because the profile lists names. */
static void put(json_t *entries, const char *key, const json_t *base, const json_t *change)
{
    const json_t *previous = json_object_get(entries, key);
    json_t *entry =
        json_pack("{s:b,s:b,s:s,s:s,s:s,s:[],s:i,s:s,s:n,s:n}", "disabled", false, "by_profile", false, "id", "", "sid",
                  "", "renamed", "", "former", "retired", 0, "heir", "", "devices", "presumed");
    json_object_update(entry, (json_t *)base);
    json_object_set_new(entry, "by_name", json_boolean(!json_object_get(change, "id") && !strchr(key, ':')));
    json_object_set_new(entry, "removed", json_boolean(rf_json_true(previous, "removed")));
    json_object_update(entry, (json_t *)change);
    json_object_set_new(entry, "at", json_integer(rf_entry_next_time(previous)));
    json_object_set_new(entries, key, entry);
}

static json_t *former_names(const json_t *entry, const char *from)
{
    json_t *former = json_copy(json_object_get(entry, "former")) ?: json_array();
    rf_autofree char *name = rf_format("%.*s", (int)strcspn(from, ":"), from);
    if (!had_name(entry, name))
        json_array_append_new(former, json_string(name));
    return former;
}

/* The name that is given up stays `disabled` for release 0.2.0, which would otherwise enable the person. */
void rf_entry_move(json_t *entries, const char *from, const char *to)
{
    rf_autojson json_t *entry = json_incref(json_object_get(entries, from));
    rf_autofree char *source = rf_strdup(from);
    char id[UUID_STR_LEN];
    uuid_t random;
    uuid_generate_random(random); /* for a person whose GUID nobody knows; it matches no account */
    uuid_unparse_lower(random, id);
    const char *own = *rf_json_field(entry, "id") ? rf_json_field(entry, "id") : id;
    rf_autofree char *target = to ? rf_strdup(to) : rf_format("%s:%s", source, own);
    if (is_another(json_object_get(entries, target), own))
        rf_entry_move(entries, target, NULL);
    const json_t *there = json_object_get(entries, target);
    const bool disabled = is_disabled(entry) || (rf_entry_is_live(there) && is_disabled(there));
    rf_autojson json_t *moved = json_pack("{s:s,s:b,s:s,s:o}", "id", own, "disabled", disabled, "renamed", "", "former",
                                          former_names(entry, source));
    rf_autojson json_t *released = json_pack("{s:b,s:s}", "disabled", disabled, "renamed", target);
    put(entries, target, entry, moved);
    put(entries, source, NULL, released);
}

void rf_entry_change(json_t *entries, const char *key, const json_t *change)
{
    const char *id = rf_json_string(change, "id"), *elsewhere = key_of(entries, id);
    if (elsewhere && strcmp(elsewhere, key) != 0)
        rf_entry_move(entries, elsewhere, key);
    else if (is_another(json_object_get(entries, key), id))
        rf_entry_move(entries, key, NULL);
    const json_t *previous = json_object_get(entries, key);
    const bool newcomer = !rf_entry_is_live(previous) && (id || json_object_get(change, "disabled"));
    put(entries, key, newcomer ? NULL : previous, change);
}
