/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/exposure.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/fleet/status.h"
#include "installer/status/trusted_keys.h"
#include "postinstall/host/admins.h"

#include <string.h>

enum { REASONS_MAX = 20 };

static void add(json_t *reasons, const char *prefix, const char *text)
{
    rf_autofree char *reason = rf_printable(rf_format("%s %.400s", prefix, text ?: ""));
    if (json_array_size(reasons) < REASONS_MAX && !rf_json_contains(reasons, reason))
        json_array_append_new(reasons, json_string(reason));
}

static void add_places(json_t *reasons, const char *prefix, const json_t *listed, const json_t *keys, const char *name)
{
    for (size_t i = 0; i < json_array_size(listed); i++) {
        const json_t *entry = json_array_get(listed, i);
        const char *where = rf_json_string(entry, "where") ?: RF_KEY_OF_ADMIN;
        rf_autofree char *admin = rf_format(RF_KEY_OF_ADMIN "[%s]", rf_json_string(entry, "name") ?: "");
        if (json_object_get(keys, rf_json_string(entry, "key")) || (name && rf_json_is(entry, "name", name)))
            add(reasons, prefix, strcmp(where, RF_KEY_OF_ADMIN) == 0 ? admin : where);
    }
}

static void add_passwords(json_t *reasons, const json_t *readers, json_t *keys)
{
    for (size_t i = 0; i < json_array_size(readers); i++) {
        const char *prefix = rf_json_string(json_array_get(readers, i), "prefix") ?: "";
        for (void *at = json_object_iter(keys); at; at = json_object_iter_next(keys, at))
            if (rf_starts_with(json_object_iter_key(at), prefix))
                add(reasons, *prefix ? "it is among" : "it may be among",
                    rf_json_string(json_array_get(readers, i), "where"));
    }
}

static const char *former_owner(const struct rf_fleet_node *node, const json_t *keys)
{
    const json_t *disabled = json_object_get(node->trusted, "disabled");
    for (size_t i = 0; i < json_array_size(disabled); i++) {
        const char *name = rf_json_string(json_array_get(disabled, i), "name");
        if (json_object_get(keys, rf_json_string(json_array_get(disabled, i), "key")) &&
            rf_fleet_former_admin(node, name))
            return name;
    }
    return NULL;
}

const char *rf_fleet_former_owner(const struct rf_fleet_node *node, const char *key)
{
    rf_autojson json_t *keys = json_pack("{s:b}", key, true);
    return former_owner(node, keys);
}

static void add_reported(json_t *reasons, const struct rf_fleet_node *node, const json_t *keys, const char *name)
{
    add_places(reasons, "it is in", json_object_get(node->trusted, "keys"), keys, name ?: former_owner(node, keys));
    if (!json_array_size(reasons)) /* a new password helps only once the key itself is gone */
        add_passwords(reasons, json_object_get(node->trusted, "readers"), (json_t *)keys);
}

json_t *rf_fleet_exposure(const struct rf_fleet_node *node, const json_t *keys, const char *name)
{
    const json_t *listed = json_object_get(node->trusted, "keys"), *unknown = json_object_get(node->trusted, "unknown");
    json_t *reasons = json_array();
    add_places(reasons, "it is in", json_object_get(node->row, "admins"), keys, name);
    add_reported(reasons, node, keys, name);
    if (rf_fleet_row_is(node->row, "failed"))
        add(reasons, "cannot tell:", rf_fleet_row_problem(node->row));
    else if (!rf_json_true(node->row, "applied"))
        add(reasons, "cannot tell:", "the node's last run did not succeed");
    else if (!json_array_size(listed) || !json_is_array(unknown))
        add(reasons, "cannot tell:", "the node does not report the keys that sshd accepts; upgrade or unlock it");
    for (size_t i = 0; i < json_array_size(unknown); i++)
        add(reasons, "cannot tell:", json_string_value(json_array_get(unknown, i)));
    if (!json_array_size(reasons))
        add_places(reasons, "the next apply would add it to", node->keys, keys, name);
    return reasons;
}

const json_t *rf_fleet_former_admin(const struct rf_fleet_node *node, const char *name)
{
    return json_object_get(json_object_get(node->trusted, "former"), name);
}

bool rf_fleet_has_admin(const struct rf_fleet_node *node, const char *name)
{
    rf_autojson json_t *places = json_array();
    add_places(places, "", json_object_get(node->row, "admins"), NULL, name);
    return json_array_size(places);
}

bool rf_fleet_removal_pending(const struct rf_fleet_node *node, const char *name)
{
    const json_t *listed = json_object_get(node->trusted, "keys"), *unknown = json_object_get(node->trusted, "unknown");
    rf_autofree char *file = rf_format(RF_SSH_KEYS_DIR "/%s", name);
    bool pending = rf_fleet_has_admin(node, name) || rf_json_true(node->row, "pending");
    for (size_t i = 0; i < json_array_size(listed); i++)
        pending |= rf_json_is(json_array_get(listed, i), "where", file);
    for (size_t i = 0; i < json_array_size(unknown); i++)
        pending |= rf_starts_with(json_string_value(json_array_get(unknown, i)) ?: "", "guest ");
    return pending;
}

bool rf_fleet_accepts_signer(const struct rf_fleet_node *node, const char *fingerprint)
{
    const bool same = node->own && !rf_json_contains(json_object_get(node->row, "drift"), RF_KEY_OF_SIGNER);
    const json_t *listed = json_object_get(node->trusted, "keys") ?: same ? node->keys : NULL;
    bool restricted = false;
    for (size_t i = 0; i < json_array_size(listed); i++) {
        const json_t *entry = json_array_get(listed, i);
        if (!rf_json_is(entry, "where", RF_KEY_OF_SIGNER))
            continue;
        if (fingerprint && rf_json_is(entry, "key", fingerprint))
            return true;
        restricted = true;
    }
    return !restricted;
}

bool rf_fleet_key_works(const struct rf_fleet_node *node, const json_t *keys, const char *name)
{
    rf_autojson json_t *reasons = json_array();
    add_reported(reasons, node, keys, name);
    return json_array_size(reasons);
}

json_t *rf_fleet_leftovers(const struct rf_fleet_node *node, const json_t *keys)
{
    const char *old_password = rf_fleet_row_alert(node->row, "backup-key/old");
    const char *kept_password = rf_fleet_row_alert(node->row, "backup-key/unchanged");
    rf_autojson json_t *listed = rf_keys_without_admin(node->trusted);
    json_t *texts = json_array();
    if (old_password)
        add(texts, "left to do:", old_password);
    if (kept_password)
        add(texts, "left to do:", kept_password);
    for (size_t i = 0; i < json_array_size(listed); i++) {
        const char *key = rf_json_string(json_array_get(listed, i), "key"),
                   *where = rf_json_string(json_array_get(listed, i), "where");
        rf_autofree char *text = rf_format("%s in %s", key, where);
        if (rf_fleet_former_owner(node, key))
            rf_append(&text, "; the former admin %s had it", rf_fleet_former_owner(node, key));
        if (*where == '/' && !json_object_get(keys, key))
            add(texts, "check whose key this is:", text);
    }
    return texts;
}

bool rf_fleet_key_reassigned(const struct rf_fleet_node *node, const json_t *keys, const char *name)
{
    const json_t *admins = json_object_get(node->row, "admins");
    for (size_t i = 0; i < json_array_size(admins); i++)
        if (json_object_get(keys, rf_json_string(json_array_get(admins, i), "key")) &&
            !rf_json_is(json_array_get(admins, i), "name", name))
            return true;
    return false;
}
