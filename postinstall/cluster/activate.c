/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/activate.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/alert_secrets.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/files.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/cluster/ssh.h"
#include "postinstall/model/record.h"
#include "profiles/shared.h"

#include <string.h>

static int write_json(struct rf_record record, const json_t *json, rf_error **err)
{
    rf_autosecret char *text = rf_json_text(json);
    if (strlen(text) > RF_CLUSTER_BUNDLE_MAX)
        return rf_fail(err, RF_FAILED, "the cluster's shared state would exceed %u MiB", RF_CLUSTER_BUNDLE_MAX >> 20);
    return rf_record_write(record, text, err);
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
    rf_autojson json_t *previous = rf_cluster_bundle_read(root, NULL);
    const bool same_profile = json_equal(json_object_get(previous, "profile"), json_object_get(next, "profile"));
    if (rf_cluster_ssh_write(root, next, err) < 0 || rf_backup_keys_protect(root, previous, next, err) < 0 ||
        rf_files_install(root, previous, next, self, err) < 0 ||
        (!same_profile && write_profile(root, next, err) < 0) || follow_sections(root, next, err) < 0 ||
        write_json(rf_record(root, RF_REC_BUNDLE, NULL), next, err) < 0)
        return -1;
    return rf_record_remove(rf_record(root, RF_REC_INCOMING, NULL), err);
}

static int resume_locked(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_record_path(rf_record(root, RF_REC_INCOMING, NULL));
    if (!rf_record_exists(rf_record(root, RF_REC_INCOMING, NULL)))
        return 0;
    rf_autojson json_t *journal = rf_record_load(rf_record(root, RF_REC_INCOMING, NULL));
    if (!rf_json_string(journal, "node") || !json_is_object(json_object_get(journal, "bundle")))
        return rf_fail(err, RF_FAILED, "%s is damaged; remove it and run `richtfest cluster sync`", path);
    return activate(root, rf_json_string(journal, "node"), json_object_get(journal, "bundle"), err);
}

int rf_bundle_resume(const char *root, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (!rf_record_exists(rf_record(root, RF_REC_INCOMING, NULL)))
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
    if (write_json(rf_record(root, RF_REC_INCOMING, NULL), journal, err) < 0 || activate(root, self, next, err) < 0)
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
