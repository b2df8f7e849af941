/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/admin_files.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "installer/status/trusted_keys.h"
#include "postinstall/host/admins.h"
#include "profiles/admin_edit.h"
#include "profiles/yaml/yaml.h"

#include <string.h>
#include <sys/stat.h>

#define RECORD "former-admin"

enum { RECORD_MAX = 16 << 20 };

/* Without a name, those of all admins. An account may also admit a colleague, so `assigned` keys count only if a
 * profile has given them to this admin. */
static void collect(json_t *keys, const json_t *listed, const char *name, const json_t *assigned)
{
    for (size_t i = 0; i < json_array_size(listed); i++) {
        const json_t *entry = json_array_get(listed, i);
        const char *owner = rf_json_string(entry, "name"), *key = rf_json_string(entry, "key") ?: "";
        const char *where = rf_json_string(entry, "where") ?: RF_KEY_OF_ADMIN;
        if (!owner || (name && strcmp(owner, name) != 0) || !rf_starts_with(key, "SHA256:"))
            continue;
        if (!json_object_get(assigned, key) || strcmp(where, RF_KEY_OF_ADMIN) == 0 || strstr(where, RF_SSH_KEYS_DIR) ||
            strstr(where, RF_FORMER_KEYS_DIR))
            json_object_set(keys, key, json_true());
        else if (!json_object_get(keys, key))
            fprintf(stderr, "richtfest: warning: %s also opened the account %s, but is taken for another admin's key\n",
                    key, name);
    }
}

static json_t *in_profiles(const struct rf_fleet *fleet, const char *name)
{
    json_t *keys = json_object();
    for (size_t i = 0; i < fleet->count; i++)
        collect(keys, fleet->nodes[i].keys, name, NULL);
    return keys;
}

bool rf_fleet_admin_owns(const struct rf_fleet *fleet, const char *name, const char *key)
{
    rf_autojson json_t *keys = in_profiles(fleet, name);
    return json_object_get(keys, key);
}

json_t *rf_fleet_admin_keys(const struct rf_fleet *fleet, const char *name)
{
    rf_autofree char *path = rf_fleet_state_path(fleet, name, RECORD);
    json_t *keys = in_profiles(fleet, name);
    rf_autojson json_t *assigned = in_profiles(fleet, NULL);
    json_object_update_new(keys, rf_json_load(path, RECORD_MAX, NULL));
    for (size_t i = 0; i < fleet->count; i++) {
        collect(keys, json_object_get(fleet->nodes[i].row, "admins"), name, NULL);
        collect(keys, json_object_get(fleet->nodes[i].trusted, "keys"), name, assigned);
        collect(keys, json_object_get(fleet->nodes[i].trusted, "disabled"), name, assigned);
    }
    return keys;
}

static bool has_namesake(const json_t *listed, const char *name, const json_t *keys)
{
    rf_autojson json_t *own = json_object();
    collect(own, listed, name, NULL);
    for (void *at = json_object_iter(own); at; at = json_object_iter_next(own, at))
        if (json_object_get(keys, json_object_iter_key(at)))
            return false;
    return json_object_size(own);
}

int rf_fleet_admin_check_namesakes(const struct rf_fleet *fleet, const char *name, const json_t *keys, rf_error **err)
{
    for (const struct rf_fleet_node *node = fleet->nodes; node < fleet->nodes + fleet->count; node++)
        if (has_namesake(node->keys, name, keys) || has_namesake(json_object_get(node->row, "admins"), name, keys))
            return rf_fail(err, RF_BAD_PROFILE,
                           "--not-key excludes every key of %s on %s; if that is another person, add --except %s, "
                           "otherwise run this once without --not-key",
                           name, node->id, node->id);
    return 0;
}

static rf_profile *profile_of(const struct rf_fleet_node *node)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_profile *profile = NULL;
    rf_profile_load(node->file, &profile, &ignored, NULL);
    return profile;
}

static void add_file(json_t *files, const char *path)
{
    rf_autofree char *real = realpath(path, NULL);
    json_object_set_nocheck(files, real, json_true());
}

static json_t *included_files(const struct rf_fleet *fleet)
{
    json_t *files = json_object();
    for (size_t i = 0; i < fleet->count; i++) {
        rf_autoprofile rf_profile *profile = profile_of(&fleet->nodes[i]);
        for (size_t k = 0; profile && k < profile->included.count; k++)
            add_file(files, profile->included.files[k]);
    }
    return files;
}

static rf_node *read_yaml(const char *path, char **ret_text)
{
    rf_autoproblems rf_problems ignored = {0};
    size_t size;
    return rf_read_file(path, RF_PROFILE_MAX, ret_text, &size, NULL) < 0
               ? NULL
               : rf_yaml_read(path, *ret_text, size, &ignored);
}

static void warn_of_shared_files(const struct rf_fleet *fleet, const char *name)
{
    rf_autojson json_t *files = included_files(fleet);
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at)) {
        rf_autosecret char *text = NULL;
        rf_autofree char *path = rf_strdup(json_object_iter_key(at));
        rf_autonode rf_node *root = read_yaml(path, &text);
        if (rf_admin_entry(root, name))
            fprintf(stderr, "%s is edited too, so the next apply removes %s from any other node that includes it.\n",
                    rf_printable(path), name);
    }
}

void rf_fleet_admin_preview(const struct rf_fleet *fleet, const char *name, json_t *keys)
{
    for (void *at = json_object_iter(keys); at; at = json_object_iter_next(keys, at)) {
        rf_autofree char *nodes = NULL, *key = rf_printable(rf_format("%.64s", json_object_iter_key(at)));
        for (size_t i = 0, length = 0; i < fleet->count; i++) {
            rf_autojson json_t *own = json_object();
            collect(own, fleet->nodes[i].keys, name, NULL);
            if (json_object_get(own, key))
                rf_append_at(&nodes, &length, " %s", fleet->nodes[i].id);
        }
        fprintf(stderr, "%s has the key %s%s%s\n", name, key, nodes ? " in the profiles of" : "", nodes ?: "");
        if (!nodes && rf_fleet_admin_owns(fleet, NULL, key))
            fprintf(stderr, "  Another admin has it now. If it never belonged to %s, add --not-key %s\n", name, key);
    }
    if (fleet->left_out)
        warn_of_shared_files(fleet, name);
}

static void edit(const char *path, const char *name)
{
    rf_autofree char *shown = rf_printable(rf_strdup(path));
    rf_autosecret char *text = NULL;
    struct stat status;
    if (stat(path, &status) < 0)
        return;
    rf_autonode rf_node *root = read_yaml(path, &text);
    const rf_node *entry = rf_admin_entry(root, name);
    rf_autosecret char *edited = entry ? rf_admin_delete(text, root, entry) : NULL;
    if (edited && rf_write_file(path, edited, strlen(edited), status.st_mode & ACCESSPERMS, NULL) == 0)
        fprintf(stderr, "Deleted %s from %s.\n", name, shown);
    else if (entry)
        fprintf(stderr, "richtfest: warning: cannot edit %s; delete %s at line %u yourself\n", shown, name,
                entry->line);
}

int rf_fleet_admin_delete(struct rf_fleet *fleet, const char *name, const json_t *keys, rf_error **err)
{
    rf_autojson json_t *files = included_files(fleet);
    if (rf_fleet_state_save(fleet, name, RECORD, keys, err) < 0)
        return -1;
    for (size_t i = 0; i < fleet->count; i++)
        add_file(files, fleet->nodes[i].file);
    json_t *others = fleet->left_out ? NULL : fleet->other_files; /* the next customer may include one */
    for (void *at = json_object_iter(others); at; at = json_object_iter_next(others, at))
        add_file(files, json_object_iter_key(at));
    for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at))
        edit(json_object_iter_key(at), name);
    for (struct rf_fleet_node *node = fleet->nodes; node < fleet->nodes + fleet->count; node++) {
        rf_autoprofile rf_profile *profile = profile_of(node);
        json_decref(node->keys);
        node->keys = profile ? rf_profile_keys(profile) : NULL;
        if (!profile && !node->problem)
            fprintf(stderr, "richtfest: warning: the profile of %s is invalid without %s; add another admin\n",
                    node->id, name);
    }
    return 0;
}
