/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/backup_keys.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/sync.h"
#include "postinstall/cluster/update.h"

#include <string.h>

#define REPOSITORY RF_BACKUP_OWN_KEYS "/repository"

enum { FILE_MAX = 65536, SUBMIT_SECONDS = 300 };

bool rf_backup_keys_own(const char *root, const rf_profile *profile)
{
    return profile->backup.repository && rf_config_file_is(root, REPOSITORY, profile->backup.repository);
}

/* File name to text. */
static json_t *read_keys(const char *directory, rf_error **err)
{
    rf_autojson json_t *keys = json_object();
    rf_autodir DIR *entries = opendir(directory);
    for (const struct dirent *entry; entries && (entry = readdir(entries));) {
        rf_autofree char *path = rf_format("%s/%s", directory, entry->d_name);
        rf_autosecret char *text = NULL;
        if (entry->d_name[0] == '.')
            continue;
        if (rf_read_file(path, FILE_MAX, &text, NULL, err) < 0)
            return NULL;
        json_object_set_new(keys, entry->d_name, json_string(text));
    }
    return RF_STEAL(keys);
}

static int write_keys(const char *directory, json_t *keys, bool replace, rf_error **err)
{
    const char *name;
    json_t *text;
    if (rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    json_object_foreach(keys, name, text)
    {
        rf_autofree char *path = rf_format("%s/%s", directory, name);
        if (*name == '.' || strchr(name, '/') || !json_is_string(text))
            return rf_fail(err, RF_FAILED, "%s is not a backup key", name);
        if ((replace || !rf_exists(path)) &&
            rf_write_file(path, json_string_value(text), json_string_length(text), 0600, err) < 0)
            return -1;
    }
    rf_autofree char *authority = rf_format("%s/" RF_BACKUP_CA, directory);
    return replace && !json_object_get(keys, RF_BACKUP_CA) ? rf_remove_file(authority, err) : 0;
}

/* Keys of a former repository of its own stay, like the shared ones when `backup.repository` changes. */
int rf_backup_keys_make_own(const char *root, const rf_profile *profile, rf_error **err)
{
    rf_autofree char *shared = rf_format("%s" RF_BACKUP_KEYS, root), *own = rf_format("%s" RF_BACKUP_OWN_KEYS, root);
    if (rf_backup_keys_own(root, profile))
        return 0;
    rf_autojson json_t *keys = read_keys(shared, err);
    if (!keys || write_keys(own, keys, false, err) < 0)
        return -1;
    return rf_config_file_set(root, REPOSITORY, profile->backup.repository, 0600, err);
}

static int keep_for_own_repository(const char *root, const json_t *bundle, rf_error **err)
{
    rf_autofree char *shared = rf_sections_repository(bundle);
    rf_autoprofile rf_profile *profile = rf_stored_profile(root, err);
    if (!profile)
        return -1;
    const char *own = profile->backup.repository;
    return own && shared && strcmp(own, shared) != 0 ? rf_backup_keys_make_own(root, profile, err) : 0;
}

static const json_t *password_in(const json_t *bundle)
{
    const json_t *entries = json_object_get(rf_bundle_entry(bundle, "files", "ca"), "entries");
    return json_object_get(json_object_get(entries, RF_BACKUP_KEYS_NAME "/password"), "data");
}

int rf_backup_keys_protect(const char *root, const json_t *previous, const json_t *next, rf_error **err)
{
    if (!password_in(previous) || json_equal(password_in(previous), password_in(next)))
        return 0;
    return keep_for_own_repository(root, next, err);
}

/* The leader's own files change before its bundle does. */
static int protect_leader(const char *root, const json_t *args, rf_error **err)
{
    const char *password = rf_json_string(json_object_get(args, "keys"), "password");
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, err);
    if (!bundle)
        return -1;
    if (!password_in(bundle) || !json_is_true(json_object_get(args, "replace")) ||
        rf_config_file_is(root, RF_BACKUP_KEYS "/password", password))
        return 0;
    return keep_for_own_repository(root, bundle, err);
}

int rf_backup_keys_submit(const rf_cluster *cluster, rf_runner *runner, const char *directory, bool replace,
                          rf_error **err)
{
    rf_autojson json_t *keys = read_keys(directory, err), *version = NULL;
    if (!keys)
        return -1;
    rf_autojson json_t *args = json_pack("{s:O,s:b}", "keys", keys, "replace", replace);
    const struct rf_rpc_call call = {"backup-keys", args, SUBMIT_SECONDS};
    if (rf_rpc(cluster, runner, cluster->leader, &call, &version, err) < 0)
        return rf_wrap(err, "cannot store the backup keys on the leader");
    return rf_cluster_pull(cluster, runner, cluster->leader, version, err);
}

int rf_verb_backup_keys(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    const rf_cluster *cluster = request->cluster;
    rf_autofree char *directory = rf_format("%s" RF_BACKUP_KEYS, cluster->root);
    rf_autofree char *lock_path = rf_format("%s" RF_BACKUP_KEYS_LOCK, cluster->root);
    rf_autolock struct rf_lock lock = {0};
    if (cluster->leader != cluster->self)
        return rf_fail(err, RF_FAILED, "this node is no longer the leader; try again");
    if (rf_lock_take(lock_path, "richtfest cluster", NULL, NULL, &lock, NULL, err) < 0 ||
        protect_leader(cluster->root, request->args, err) < 0 ||
        write_keys(directory, json_object_get(request->args, "keys"),
                   json_is_true(json_object_get(request->args, "replace")), err) < 0 ||
        rf_cluster_share(cluster, request->runner, err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(cluster->root, err);
    *ret_result = rf_bundle_version(bundle);
    return bundle ? 0 : -1;
}
