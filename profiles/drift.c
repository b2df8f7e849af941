/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/drift.h"

#include "base/core/json.h"
#include "base/core/memory.h"

#include <string.h>

enum { DIGITS = 16 };

/* See shared.h. */
static const struct section {
    const char *name;
    bool always; /* a member cannot have its own */
} sections[] = {{"node.admins", true}, {"node.timezone", true}, {"network.guests", true}, {"cluster", true},
                {"access", true},      {"guests", true},        {"mail", true},           {"directories", true},
                {"backup", false},     {"monitoring", false},   {"updates", false}};

static const struct section *section_of(const char *key)
{
    for (size_t i = 0; strcmp(key, "monitoring.heartbeat") != 0 && i < RF_COUNT(sections); i++) {
        const size_t length = strlen(sections[i].name);
        if (strncmp(key, sections[i].name, length) == 0 && strchr(".", key[length]))
            return &sections[i];
    }
    return NULL;
}

static json_t *as_json(const rf_node *node)
{
    if (node->kind == RF_NODE_TEXT)
        return rf_node_empty(node) ? json_null() : json_string(node->text);
    json_t *json = node->kind == RF_NODE_MAP ? json_object() : json_array();
    for (size_t i = 0; i < node->count; i++)
        if (node->kind == RF_NODE_MAP)
            json_object_set_new(json, node->children[i].key, as_json(&node->children[i]));
        else
            json_array_append_new(json, as_json(&node->children[i]));
    return json;
}

static void digest_of(const json_t *json, char ret_hex[RF_SHA256_HEX])
{
    rf_autosecret char *text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY) ?: rf_strdup("");
    rf_sha256(text, strlen(text), ret_hex);
}

static void add(json_t *digests, const char *key, const rf_node *node)
{
    rf_autojson json_t *json = as_json(node);
    char hex[RF_SHA256_HEX];
    digest_of(json, hex);
    if (!rf_node_empty(node))
        json_object_set_new(digests, key, json_stringn(hex, DIGITS));
}

json_t *rf_drift_digests(const rf_profile *profile)
{
    json_t *digests = json_object();
    for (size_t i = 0; i < profile->document->count; i++) {
        const rf_node *section = &profile->document->children[i];
        if (section->kind != RF_NODE_MAP)
            add(digests, section->key, section);
        for (size_t k = 0; section->kind == RF_NODE_MAP && k < section->count; k++) {
            rf_autofree char *key = rf_format("%s.%s", section->key, section->children[k].key);
            add(digests, key, &section->children[k]);
        }
    }
    return digests;
}

void rf_drift_own_digest(const rf_profile *profile, char ret_hex[RF_SHA256_HEX])
{
    rf_autojson json_t *all = rf_drift_digests(profile), *own = json_object();
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        if (!section_of(json_object_iter_key(at)))
            json_object_set(own, json_object_iter_key(at), json_object_iter_value(at));
    digest_of(own, ret_hex);
}

static bool has_section(json_t *digests, const struct section *section)
{
    for (void *at = json_object_iter(digests); at; at = json_object_iter_next(digests, at))
        if (section_of(json_object_iter_key(at)) == section)
            return true;
    return false;
}

static bool compares(const json_t *wanted, const char *key, enum rf_drift_scope scope)
{
    const struct section *section = section_of(key);
    if (scope == RF_DRIFT_SHARED && (!section || !section->always))
        return false;
    return scope == RF_DRIFT_ALL || !section || has_section((json_t *)wanted, section);
}

json_t *rf_drift(const json_t *wanted, const json_t *stored, enum rf_drift_scope scope)
{
    rf_autojson json_t *keys = json_copy((json_t *)wanted);
    json_t *drift = json_array();
    json_object_update(keys, (json_t *)stored);
    for (void *at = json_object_iter(keys); at; at = json_object_iter_next(keys, at)) {
        const char *key = json_object_iter_key(at);
        if (!json_equal(json_object_get(wanted, key), json_object_get(stored, key)) && compares(wanted, key, scope))
            json_array_append_new(drift, json_string(key));
    }
    return drift;
}

bool rf_drift_is_shared(const char *key)
{
    return section_of(key);
}

/* A member keeps an optional section of its own only while that differs from the cluster's. */
bool rf_drift_contested(const char *key, struct rf_drift_member one, struct rf_drift_member other)
{
    const struct section *section = section_of(key);
    const json_t *first = json_object_get(one.wanted, key), *second = json_object_get(other.wanted, key);
    if (!section || !has_section((json_t *)other.wanted, section) || first == second || json_equal(first, second))
        return false;
    rf_autojson json_t *differences = rf_drift(one.stored, other.stored, RF_DRIFT_ALL);
    for (size_t i = 0; !section->always && i < json_array_size(differences); i++)
        if (section_of(json_string_value(json_array_get(differences, i))) == section)
            return false;
    return true;
}
