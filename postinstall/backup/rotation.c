/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/rotation.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "postinstall/backup/job.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/records.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/sections.h"
#include "postinstall/model/record.h"

#include <string.h>

enum { PASSWORD_LENGTH = 40, FILE_MAX = 65536 };

static json_t *list_keys(const rf_restic *restic, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_restic_run(restic, RF_ARGV("key", "list", "--json", "--no-lock"), &text, err) < 0)
        return NULL;
    rf_autojson json_t *keys = json_loads(text, 0, NULL);
    if (json_array_size(keys))
        return RF_STEAL(keys);
    rf_fail(err, RF_FAILED, "cannot read restic's list of keys");
    return NULL;
}

/* *ret_copy stays NULL without `backup.copy`. */
static int open_copy(const rf_node_model *model, const char *keys, rf_restic **ret_copy, rf_error **err)
{
    return model->profile->backup.copy.repository && !(*ret_copy = rf_offsite_create(model, keys, err)) ? -1 : 0;
}

/* By the id of a restic key, the places that hold it: rf_restic_identity and the "node" that has retired it there.
 * Release 0.2.0 stores `true` instead. */
static int save_retired(const char *path, const json_t *retired, rf_error **err)
{
    rf_autofree char *text = rf_json_text(retired);
    return json_object_size(retired) ? rf_write_file(path, text, strlen(text), 0600, err) : rf_remove_file(path, err);
}

static void add_place(json_t *retired, const char *key, json_t *place)
{
    if (!json_is_array(json_object_get(retired, key)))
        json_object_set_new(retired, key, json_array());
    json_array_append(json_object_get(retired, key), place);
}

static int retire_current_key(const struct rf_backup *backup, const rf_restic *restic, rf_error **err)
{
    rf_autofree char *path = rf_backup_keys_path(backup->model, RF_BACKUP_RETIRED);
    rf_autojson json_t *keys = list_keys(restic, err), *place = keys ? rf_restic_identity(restic, err) : NULL;
    rf_autojson json_t *retired = rf_record_load_from(RF_REC_LOGIN, path, NULL) ?: json_object();
    if (!place)
        return -1;
    json_object_set_new(place, "node", json_string(backup->model->profile->node.id));
    for (size_t i = 0; i < json_array_size(keys); i++)
        if (rf_json_true(json_array_get(keys, i), "current"))
            add_place(retired, rf_json_string(json_array_get(keys, i), "id"), place);
    return save_retired(path, retired, err);
}

static int add_password(const struct rf_backup *backup, const rf_restic *copy, rf_error **err)
{
    rf_autostage char *stage = rf_backup_stage(backup->model, "_login", err);
    if (!stage)
        return -1;
    rf_autosecret char *password = rf_password(PASSWORD_LENGTH);
    rf_autofree char *file = rf_format("%s/password", stage), *keys = rf_backup_keys_path(backup->model, "");
    rf_autojson json_t *given = json_pack("{s:s}", "RESTIC_PASSWORD", password);
    const char *const *add = RF_ARGV("key", "add", "--new-password-file", file);
    if (rf_write_file(file, password, strlen(password), 0600, err) < 0 ||
        (copy && rf_restic_run(copy, add, NULL, err) < 0) || rf_restic_run(backup->restic, add, NULL, err) < 0)
        return -1;
    return rf_backup_credentials_store(keys, given, err);
}

/* An empty copy in place of a disconnected one would leave the old password in the real one. */
static int check_copy_present(const struct rf_backup *backup, rf_error **err)
{
    const char *repository = backup->model->profile->backup.copy.repository;
    rf_autojson json_t *record = rf_job_record(backup->model, (struct rf_job){RF_JOB_COPY, NULL});
    const char *last = rf_json_string(json_object_get(record, "success"), "repository");
    if (!repository || !last || strcmp(last, repository) != 0)
        return 0;
    rf_autorestic rf_restic *copy = rf_offsite_open(backup, err);
    rf_autojson json_t *snapshots = copy ? rf_restic_snapshots(copy, false, err) : NULL;
    return snapshots ? 0 : -1;
}

int rf_backup_rotate(struct rf_backup *backup, rf_error **err)
{
    const rf_node_model *model = backup->model;
    if (rf_backup_keys_separate(model, err) < 0) /* the shared password must go on opening the other repositories */
        return -1;
    rf_autofree char *next = rf_backup_keys_path(model, RF_BACKUP_NEXT_SSH_KEY);
    rf_autofree char *keys = rf_backup_keys_path(model, "");
    rf_autorestic rf_restic *copy = NULL;
    if (rf_backup_writable(model, err) < 0 || rf_backup_open(backup, RF_BACKUP_READ, err) < 0 ||
        check_copy_present(backup, err) < 0 || open_copy(model, keys, &copy, err) < 0 ||
        retire_current_key(backup, backup->restic, err) < 0 || (copy && retire_current_key(backup, copy, err) < 0) ||
        add_password(backup, copy, err) < 0)
        return -1;
    return rf_backup_uses_sftp(model) ? rf_backup_generate_ssh_key(backup->env->runner, model, next, err) : 0;
}

bool rf_backup_rotation_pending(const rf_node_model *model)
{
    rf_autofree char *path = rf_backup_keys_path(model, RF_BACKUP_RETIRED);
    return rf_backup_keys_writable(model) && rf_exists(path);
}

char *rf_backup_rotation_record(const rf_node_model *model)
{
    static const char *const key_sets[] = {RF_BACKUP_KEYS, RF_BACKUP_OWN_KEYS};
    for (size_t i = rf_backup_keys_writable(model) ? 0 : 1; i < RF_COUNT(key_sets); i++) {
        rf_autofree char *path = rf_node_path(model, "%s/" RF_BACKUP_RETIRED, key_sets[i]);
        if (rf_exists(path))
            return RF_STEAL(path);
    }
    return NULL;
}

/* Named after the password, so that it lapses however that is replaced. NULL without a password. */
static char *revocation_mark(const rf_node_model *model, const char *scope, const char *password_file)
{
    rf_autofree char *mark = rf_backup_password_mark(password_file);
    return mark ? rf_node_path(model, RF_BACKUP_STATE "/revoked-%s-%s", scope, mark) : NULL;
}

static int mark_passwords_in(const rf_node_model *model, const char *keys, const char *scope, rf_error **err)
{
    rf_autofree char *state = rf_node_path(model, RF_BACKUP_STATE),
                     *pattern = rf_node_path(model, "%s/password*", keys);
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);) {
        rf_autofree char *mark = revocation_mark(model, scope, found.path);
        if (mark && (rf_make_dirs(state, 0700, err) < 0 || rf_write_file(mark, "", 0, 0600, err) < 0))
            return -1;
    }
    return 0;
}

/* On a follower, the shared password may be the leader's replacement already, and its own may be a copy of that. */
int rf_backup_revoke_passwords(const rf_node_model *model, rf_error **err)
{
    if (model->cluster && model->cluster->leader != model->cluster->self)
        return mark_passwords_in(model, RF_BACKUP_OWN_KEYS, "own", err);
    if (mark_passwords_in(model, RF_BACKUP_OWN_KEYS, "all", err) < 0)
        return -1;
    return mark_passwords_in(model, RF_BACKUP_KEYS, "all", err);
}

static bool is_marked(const rf_node_model *model, const char *scope)
{
    rf_autofree char *password = rf_backup_keys_path(model, "password"),
                     *mark = revocation_mark(model, scope, password);
    return mark && rf_exists(mark);
}

/* Such a member uses the shared keys until it separates them. */
static bool differs_from_cluster(const rf_node_model *model)
{
    rf_autojson json_t *bundle = rf_cluster_bundle_read(model->root, NULL);
    rf_autofree char *shared = bundle ? rf_sections_repository(bundle) : NULL;
    return shared && strcmp(shared, model->profile->backup.repository ?: shared) != 0;
}

bool rf_backup_password_revoked(const rf_node_model *model)
{
    return is_marked(model, "all") || (is_marked(model, "own") && (rf_backup_keys_own(model->root, model->profile) ||
                                                                   differs_from_cluster(model)));
}

static int install_next(const char *keys, const char *suffix, rf_error **err)
{
    rf_autofree char *from = rf_format("%s/" RF_BACKUP_NEXT_SSH_KEY "%s", keys, suffix);
    rf_autofree char *to = rf_format("%s/ssh_key%s", keys, suffix);
    rf_autosecret char *text = NULL;
    return rf_read_file(from, FILE_MAX, &text, NULL, err) < 0 ? -1 : rf_write_file(to, text, strlen(text), 0600, err);
}

int rf_backup_use_next_ssh_key(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *keys = rf_backup_keys_path(model, ""), *next = rf_backup_keys_path(model, RF_BACKUP_NEXT_SSH_KEY);
    rf_autofree char *public = rf_format("%s.pub", next), *line = rf_read_line(public);
    if (!line || !rf_backup_uses_sftp(model) || !rf_backup_rotation_pending(model))
        return 0;
    rf_autostage char *trial = rf_backup_stage(model, "_login", err);
    if (!trial || rf_records_copy(keys, trial, err) < 0 || install_next(trial, "", err) < 0 ||
        install_next(trial, ".pub", err) < 0)
        return -1;
    rf_autorestic rf_restic *restic = rf_restic_new(model->profile, trial, NULL, err);
    rf_autojson json_t *snapshots = restic ? rf_restic_snapshots(restic, false, err) : NULL;
    rf_autorestic rf_restic *copy = NULL;
    if (!snapshots || open_copy(model, trial, &copy, err) < 0)
        return rf_wrap(err, "the SFTP account must accept the new key %s", line);
    if (install_next(keys, "", err) < 0 || install_next(keys, ".pub", err) < 0 || rf_remove_file(public, err) < 0)
        return -1;
    return rf_remove_file(next, err);
}

static int remove_key(const struct rf_backup *backup, const rf_restic *restic, const json_t *key, rf_error **err)
{
    const char *id = rf_json_string(key, "id");
    if (rf_json_true(key, "current"))
        return rf_fail(err, RF_FAILED, "the old password is still in use; repeat 'richtfest admin revoke'");
    if (!rf_backup_key_exported(backup->model))
        return rf_fail(
            err, RF_FAILED,
            "the old password stays valid until you have the new one; run 'richtfest state export', and log in again");
    if (rf_restic_run(restic, RF_ARGV("key", "remove", id), NULL, err) < 0)
        return rf_wrap(err, "the old password is still valid; on an append-only server, delete keys/%s* there", id);
    return 0;
}

/* Appends the repository's identity to `cleaned`. */
static int remove_keys(const struct rf_backup *backup, const rf_restic *restic, const json_t *retired, json_t *cleaned,
                       rf_error **err)
{
    rf_autojson json_t *keys = list_keys(restic, err);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *key = json_array_get(keys, i);
        if (json_object_get(retired, rf_json_string(key, "id")) && remove_key(backup, restic, key, err) < 0)
            return -1;
    }
    return keys ? json_array_append_new(cleaned, rf_restic_identity(restic, err)) : -1;
}

/* A member's own keys begin as a copy of the cluster's, whose places remain the leader's job. */
static bool is_done(const rf_node_model *model, const json_t *place, const json_t *cleaned)
{
    for (size_t i = 0; i < json_array_size(cleaned); i++) {
        const json_t *one = json_array_get(cleaned, i);
        if (json_equal(json_object_get(one, "id"), json_object_get(place, "id")) &&
            json_equal(json_object_get(one, "repository"), json_object_get(place, "repository")))
            return true;
    }
    return rf_backup_keys_own(model->root, model->profile) && !rf_json_is(place, "node", model->profile->node.id);
}

static int keep_unfinished(const rf_node_model *model, const char *path, json_t *retired, const json_t *cleaned,
                           rf_error **err)
{
    rf_autojson json_t *left = json_object();
    for (void *at = json_object_iter(retired); at; at = json_object_iter_next(retired, at))
        for (size_t i = 0; i < json_array_size(json_object_iter_value(at)); i++) {
            json_t *place = json_array_get(json_object_iter_value(at), i);
            if (is_done(model, place, cleaned))
                continue;
            add_place(left, json_object_iter_key(at), place);
            fprintf(stderr,
                    "richtfest: warning: the old password may still open the repository that was at %s; log in "
                    "again once it is back, or delete %s if it is gone for good\n",
                    rf_json_string(place, "repository") ?: "?", path);
        }
    return save_retired(path, left, err);
}

int rf_backup_finish_rotation(const struct rf_backup *backup, rf_error **err)
{
    rf_autofree char *path = rf_backup_keys_path(backup->model, RF_BACKUP_RETIRED),
                     *keys = rf_backup_keys_path(backup->model, "");
    if (!rf_backup_rotation_pending(backup->model)) {
        if (rf_exists(path))
            fputs("richtfest: warning: the old password is removed only by a login on the leader\n", stderr);
        return 0;
    }
    rf_autojson json_t *retired = rf_record_load_from(RF_REC_LOGIN, path, err), *cleaned = json_array();
    rf_autorestic rf_restic *copy = NULL;
    if (!retired || remove_keys(backup, backup->restic, retired, cleaned, err) < 0 ||
        open_copy(backup->model, keys, &copy, err) < 0 ||
        (copy && remove_keys(backup, copy, retired, cleaned, err) < 0))
        return -1;
    return keep_unfinished(backup->model, path, retired, cleaned, err);
}
