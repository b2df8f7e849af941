/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/bundle.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/alert_secrets.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/files.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/ssh.h"
#include "postinstall/model/logins.h"
#include "profiles/shared.h"

#include <string.h>

#define JOURNAL RF_STATE_CLUSTER "/incoming.json"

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
    rf_autofree char *directory = rf_format("%s" RF_RUN_DIR, root);
    rf_autofree char *path = rf_format("%s/cluster-%s.lock", directory, name);
    if (rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return rf_lock_take(path, "richtfest cluster", NULL, NULL, ret_lock, NULL, err);
}

static int write_json(const char *root, const char *file, const json_t *json, rf_error **err)
{
    rf_autofree char *path = rf_format("%s%s", root, file);
    rf_autosecret char *text = rf_json_text(json);
    if (strlen(text) > RF_CLUSTER_BUNDLE_MAX)
        return rf_fail(err, RF_FAILED, "the cluster's shared state would exceed %u MiB", RF_CLUSTER_BUNDLE_MAX >> 20);
    return rf_write_file(path, text, strlen(text), 0600, err);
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

char *rf_bundle_profile_refused(const char *root, const char *profile)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, NULL);
    rf_autosecret char *merged = rf_shared_replace(profile, rf_json_string(bundle, "profile"));
    rf_autosecret char *next = merged ? rf_sections_preview(root, merged, json_object_get(bundle, "sections")) : NULL;
    return next && strcmp(next, profile) != 0 ? rf_bundle_objection(profile, next) : NULL;
}

/* A member keeps a profile that works: with one that it cannot read, it would start neither guests nor Corosync. */
static int write_profile(const char *root, const json_t *bundle, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_PROFILE, root), *backup = rf_format("%s.before", path);
    rf_autosecret char *own = NULL;
    if (!rf_json_string(bundle, "profile"))
        return 0;
    if (rf_read_file(path, RF_PROFILE_MAX, &own, NULL, err) < 0)
        return -1;
    rf_autosecret char *published = rf_sections_reset(root, own, bundle);
    rf_autosecret char *merged = rf_shared_replace(published, rf_json_string(bundle, "profile"));
    if (!merged || strlen(merged) > RF_PROFILE_MAX)
        return rf_fail(err, RF_BAD_PROFILE, "cannot merge the cluster's sections into %s: invalid or too large", path);
    rf_autojson json_t *stored = rf_cluster_bundle_read(root, NULL);
    rf_autofree char *objection = json_object_get(stored, "members") ? rf_bundle_objection(own, merged) : NULL;
    if (strcmp(merged, own) == 0 || objection)
        return 0;
    if (rf_write_file(backup, own, strlen(own), 0600, err) < 0 ||
        rf_write_file(path, merged, strlen(merged), 0600, err) < 0)
        return -1;
    return 1;
}

static int follow_sections(const char *root, const json_t *bundle, rf_error **err)
{
    return rf_sections_follow(root, bundle, err) < 0 ? -1 : rf_alert_secrets_install(root, bundle, err);
}

static int activate(const char *root, const char *self, const json_t *next, rf_error **err)
{
    rf_autofree char *journal = rf_format("%s" JOURNAL, root);
    rf_autojson json_t *previous = rf_cluster_bundle_read(root, NULL);
    const bool same_profile = json_equal(json_object_get(previous, "profile"), json_object_get(next, "profile"));
    if (rf_cluster_ssh_write(root, next, err) < 0 || rf_backup_keys_protect(root, previous, next, err) < 0 ||
        rf_files_install(root, previous, next, self, err) < 0 ||
        (!same_profile && write_profile(root, next, err) < 0) || follow_sections(root, next, err) < 0 ||
        write_json(root, RF_CLUSTER_BUNDLE, next, err) < 0)
        return -1;
    return rf_remove_file(journal, err);
}

static int resume_locked(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" JOURNAL, root);
    if (!rf_exists(path))
        return 0;
    rf_autojson json_t *journal = rf_json_load(path, RF_CLUSTER_BUNDLE_MAX, NULL);
    if (!rf_json_string(journal, "node") || !json_is_object(json_object_get(journal, "bundle")))
        return rf_fail(err, RF_FAILED, "%s is damaged; remove it and run `richtfest cluster sync`", path);
    return activate(root, rf_json_string(journal, "node"), json_object_get(journal, "bundle"), err);
}

int rf_bundle_resume(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" JOURNAL, root);
    rf_autolock struct rf_lock lock = {0};
    if (!rf_exists(path))
        return 0;
    return rf_bundle_lock(root, "store", &lock, err) < 0 ? -1 : resume_locked(root, err);
}

/* All that a removed node keeps. Activating it deletes the node's copies of the shared files. */
static json_t *tombstone(const json_t *bundle)
{
    return json_pack("{s:i,s:s}", "format", RF_CLUSTER_FORMAT, "id", rf_json_string(bundle, "id"));
}

int rf_bundle_store(const char *root, rf_runner *runner, const char *self, const json_t *bundle, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_json_integer(bundle, "format", 0) != RF_CLUSTER_FORMAT || !rf_json_string(bundle, "id") ||
        !rf_bundle_entry(bundle, "members", rf_json_string(bundle, "leader")))
        return rf_fail(err, RF_FAILED, "the bundle is incomplete, or too new for Richtfest " RF_VERSION);
    if (rf_bundle_lock(root, "store", &lock, err) < 0 || resume_locked(root, err) < 0)
        return -1;
    rf_autojson json_t *previous = rf_cluster_bundle_read(root, NULL);
    if (rf_bundle_compare(bundle, previous) <= 0)
        return json_equal(bundle, previous);
    json_t *next = rf_bundle_entry(bundle, "members", self) ? json_incref((json_t *)bundle) : tombstone(bundle);
    rf_autojson json_t *journal = json_pack("{s:s,s:o}", "node", self, "bundle", next);
    if (write_json(root, JOURNAL, journal, err) < 0 || activate(root, self, next, err) < 0)
        return -1;
    rf_lock_release(&lock);
    rf_autofree char *before = rf_bundle_digest(previous), *after = rf_bundle_digest(next);
    if (previous && strcmp(before, after) != 0) /* if this fails, the timer starts the service */
        rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT), NULL);
    return 1;
}

static int restore(const char *root, int (*write_part)(const char *, const json_t *, rf_error **), rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_bundle_lock(root, "store", &lock, err) < 0)
        return -1;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, err);
    return bundle ? write_part(root, bundle, err) : -1;
}

int rf_bundle_restore_ssh(const char *root, rf_error **err)
{
    return restore(root, rf_cluster_ssh_write, err);
}

int rf_bundle_restore_profile(const char *root, rf_error **err)
{
    return restore(root, write_profile, err);
}

int rf_bundle_follow_sections(const char *root, rf_error **err)
{
    return restore(root, follow_sections, err);
}
