/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/diff.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/http/fetch.h"
#include "profiles/schema/schema.h"
#include "profiles/values/sshkey.h"

#include <fnmatch.h>
#include <string.h>

/* Only the guests' settings are free text. */
static bool may_be_secret(const char *key, const char *value)
{
    static const char *const words[] = {"pass",  "secret", "token", "key",     "credential", "env",      "variables",
                                        ".text", "pw",     "auth",  "command", "compose",    "user_data"};
    const char *setting = strstr(key, ".settings.");
    if (!setting || fnmatch("@(true|false|[0-9]|[0-9][0-9]|[0-9][0-9][0-9])", value, FNM_EXTMATCH) == 0)
        return false;
    for (size_t i = 0; i < RF_COUNT(words); i++)
        if (strcasestr(setting, words[i]) || strcasestr(value, words[i]) || strchr(value, '?'))
            return true;
    return false;
}

/* Any part of a URL but its host may be a token. A repository's credentials are stored elsewhere. */
static char *masked(const char *key, const char *value)
{
    const bool repository =
        fnmatch("backup.*repository", key, 0) == 0 && !strchr(value, '?') && fnmatch("*://*:*@*", value, 0) != 0;
    char *fingerprint = rf_ssh_key_fingerprint(value);
    if (fingerprint)
        return fingerprint;
    if (strchr(value, '\n'))
        return rf_format("(text of %zu bytes)", strlen(value));
    if (may_be_secret(key, value))
        return rf_strdup("(hidden)");
    return strstr(value, "://") && !repository ? rf_url_receiver(value) : rf_format("%.200s", value);
}

/* Without a repository, no default of the section applies. */
static json_t *shown(const char *key, const json_t *leaf, const json_t *leaves)
{
    if (!leaf && fnmatch("backup.*", key, 0) == 0 && !json_object_get(leaves, "backup.repository"))
        return json_string("(backups are off)");
    rf_autofree char *text = leaf ? rf_printable(masked(key, rf_json_string(leaf, "value"))) : NULL;
    return json_pack("s?", text);
}

static void add_leaf(json_t *leaves, const char *id, const char *key, const char *value)
{
    json_object_set_new(leaves, id, json_pack("{s:s,s:s}", "key", key, "value", value));
}

/* The id is the same for any order of the same values. */
static void add_order(const rf_node *list, const char *path, json_t *leaves)
{
    rf_autojson json_t *values = json_object();
    rf_autofree char *order = NULL;
    for (size_t i = 0, length = 0; i < list->count; i++) {
        if (list->children[i].kind != RF_NODE_TEXT)
            return;
        rf_autofree char *value = rf_printable(masked(path, list->children[i].text));
        rf_append_at(&order, &length, "%s%s", i ? ", " : "", value);
        json_object_set(values, list->children[i].text, json_true());
    }
    rf_autofree char *sorted = json_dumps(values, JSON_SORT_KEYS), *id = rf_format("%s %s", path, sorted);
    json_object_set_new(leaves, id, json_pack("{s:s,s:s,s:b}", "key", path, "value", order, "order", true));
}

static void flatten(const rf_node *node, const char *path, json_t *leaves);

/* Disks are identified by their position, and may be written as just their size. */
static void flatten_disks(const rf_node *disks, const char *path, json_t *leaves)
{
    const bool single = disks->kind == RF_NODE_TEXT;
    for (size_t i = 0; i < (single ? 1 : disks->count); i++) {
        const rf_node *disk = single ? disks : &disks->children[i];
        rf_autofree char *below = rf_format("%s[%zu]%s", path, i, disk->kind == RF_NODE_TEXT ? ".size" : "");
        flatten(disk, below, leaves);
    }
}

/* A list's entries are matched by name or value, so that removing one does not change all later ones. */
static void flatten(const rf_node *node, const char *path, json_t *leaves)
{
    if (!node->count && !rf_node_empty(node))
        add_leaf(leaves, path, path, node->kind == RF_NODE_TEXT ? node->text : "(empty)");
    if (node->kind == RF_NODE_LIST && node->count > 1)
        add_order(node, path, leaves);
    for (size_t i = 0; i < node->count; i++) {
        const rf_node *child = &node->children[i], *name = rf_node_child(child, "name") ?: rf_node_child(child, "id");
        const bool item = !child->key && child->kind == RF_NODE_TEXT;
        rf_autofree char *below = child->key           ? rf_format("%s%s%.100s", path, *path ? "." : "", child->key)
                                  : item               ? rf_format("%s[]", path)
                                  : name && name->text ? rf_format("%s[%.100s]", path, name->text)
                                                       : rf_format("%s[%zu]", path, i);
        rf_autofree char *id = rf_format("%s%s", rf_printable(below), item ? child->text : "");
        if (item)
            add_leaf(leaves, id, below, child->text);
        else if (rf_same(child->key, "data_disks") && child->kind != RF_NODE_MAP)
            flatten_disks(child, below, leaves);
        else
            flatten(child, below, leaves);
    }
}

json_t *rf_profile_diff(const rf_node *before, const rf_node *after)
{
    rf_autojson json_t *old = json_object(), *now = json_object();
    flatten(before, "", old);
    flatten(after, "", now);
    rf_autojson json_t *all = json_copy(old);
    json_t *changes = json_array();
    json_object_update(all, now);
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
        const char *id = json_object_iter_key(at), *key = rf_json_string(json_object_iter_value(at), "key");
        const json_t *was = json_object_get(old, id), *is = json_object_get(now, id);
        if (!json_equal(was, is) && ((was && is) || !json_object_get(was ?: is, "order")))
            json_array_append_new(changes, json_pack("{s:s,s:o,s:o}", "key", key, "old", shown(key, was, old), "new",
                                                     shown(key, is, now)));
    }
    return changes;
}

/* Deleting a limit does not lift it. */
static char *unset_text(const char *key)
{
    for (size_t i = 0; i < rf_profile_table.count; i++)
        if (rf_profile_table.rows[i].fallback && strcmp(rf_profile_table.rows[i].name, key) == 0)
            return rf_format("%s (default)", rf_profile_table.rows[i].fallback);
    return rf_strdup("(not set)");
}

char *rf_profile_change_text(const json_t *change)
{
    const char *old = rf_json_string(change, "old"), *now = rf_json_string(change, "new");
    rf_autofree char *unset = unset_text(rf_json_string(change, "key"));
    return rf_format("%s: %s -> %s%s", rf_json_string(change, "key"), old ?: unset, now ?: unset,
                     old && now && strcmp(old, now) == 0 ? " (a hidden part differs)" : "");
}
