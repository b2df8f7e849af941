/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/backup_keys.h"

#include "base/core/config_file.h"
#include "base/core/digest.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/sections.h"

#include <string.h>

#define REPOSITORY RF_BACKUP_OWN_KEYS "/repository"
#define SUPERSEDED RF_BACKUP_OWN_KEYS "/.superseded" /* the repository that the shared keys have opened since */

enum { FILE_MAX = 65536 };

bool rf_backup_keys_own(const char *root, const rf_profile *profile)
{
    const char *first = profile->backup.repository, *copy = profile->backup.copy.repository; /* they may be swapped */
    return first && (rf_config_file_is(root, REPOSITORY, first) || (copy && rf_config_file_is(root, REPOSITORY, copy)));
}

json_t *rf_backup_keys_read(const char *directory, rf_error **err)
{
    rf_autojson json_t *keys = json_object();
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);) {
        rf_autosecret char *text = NULL;
        if (entry.name[0] == '.')
            continue;
        if (rf_read_file(entry.path, FILE_MAX, &text, NULL, err) < 0)
            return NULL;
        json_object_set_new(keys, entry.name, json_string(text));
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

void rf_backup_keys_opened(const char *root, const rf_profile *profile)
{
    rf_autofree char *own = rf_format("%s" RF_BACKUP_OWN_KEYS, root);
    if (rf_exists(own) && !rf_backup_keys_own(root, profile))
        rf_config_file_set(root, SUPERSEDED, profile->backup.repository, 0600, NULL);
}

int rf_backup_keep_password(const char *keys, const char *next, rf_error **err)
{
    char digest[RF_SHA256_HEX];
    rf_autofree char *path = rf_format("%s/password", keys);
    rf_autosecret char *former = rf_read_line(path);
    if (!former || strcmp(former, next) == 0)
        return 0;
    rf_sha256(former, strlen(former), digest);
    rf_autofree char *kept = rf_format("%s.before-%.8s", path, digest);
    return rf_write_file(kept, former, strlen(former), 0600, err);
}

/* Keys of a former repository of its own stay, like the shared ones when `backup.repository` changes, unless the shared
 * ones have opened the new repository. */
int rf_backup_keys_make_own(const char *root, const rf_profile *profile, rf_error **err)
{
    rf_autofree char *shared = rf_format("%s" RF_BACKUP_KEYS, root), *own = rf_format("%s" RF_BACKUP_OWN_KEYS, root);
    if (rf_backup_keys_own(root, profile))
        return 0;
    rf_autojson json_t *keys = rf_backup_keys_read(shared, err);
    rf_autofree char *mark = rf_format("%s" SUPERSEDED, root);
    const bool replace = rf_config_file_is(root, SUPERSEDED, profile->backup.repository);
    if (replace)
        json_object_del(keys, RF_BACKUP_RETIRED); /* its own may still be pending */
    if (!keys || (replace && rf_backup_keep_password(own, rf_json_string(keys, "password") ?: "", err) < 0) ||
        write_keys(own, keys, replace, err) < 0 || rf_remove_file(mark, err) < 0)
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
    const bool leads = rf_json_is(bundle, "leader", profile->node.id);
    return own && (shared ? strcmp(own, shared) != 0 : !leads && *own == '/')
               ? rf_backup_keys_make_own(root, profile, err)
               : 0;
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
    if (!password_in(bundle) || !rf_json_true(args, "replace") ||
        rf_config_file_is(root, RF_BACKUP_KEYS "/password", password))
        return 0;
    return keep_for_own_repository(root, bundle, err);
}

int rf_backup_keys_accept(const char *root, const json_t *args, rf_error **err)
{
    rf_autofree char *directory = rf_format("%s" RF_BACKUP_KEYS, root);
    if (protect_leader(root, args, err) < 0)
        return -1;
    return write_keys(directory, json_object_get(args, "keys"), rf_json_true(args, "replace"), err);
}
