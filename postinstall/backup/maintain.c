/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/maintain.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/argv.h"
#include "postinstall/backup/integrity.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/save.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/storage.h"
#include "postinstall/backup/survey.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define LOCK_WAIT "--retry-lock=1m"
#define DAMAGE_REPORTS "damaged_repositories" /* in the bundle's settings: {NODE: repository} */
#define WAITING "waiting up to two hours for the repository, which another backup job has locked"

enum {
    LOCK_ATTEMPTS = 120,
    RETRY_SECONDS = 20,
    PATIENCE = 2 * 3600,
    CHECK_PARTS = 12,
    WEEK = 7 * 24 * 3600,
    FILES_SECONDS = 55 * 60
};

/* These commands need the repository to themselves. restic would wait for the lock of a dead node for ever, because
 * only `unlock` removes it, once it is half an hour old. */
static int run_exclusive(struct rf_backup *backup, const char *const *arguments, rf_error **err)
{
    for (unsigned attempt = 1;; attempt++) {
        rf_autochild struct rf_child child = {0};
        if ((!backup->model->profile->backup.read_only &&
             rf_restic_run(backup->restic, RF_ARGV("unlock"), NULL, err) < 0) ||
            rf_restic_start(backup->restic, arguments, NULL, false, &child, err) < 0)
            return -1;
        rf_child_wait(&child, -1);
        if (child.status != RF_RESTIC_LOCKED || attempt == LOCK_ATTEMPTS)
            return rf_restic_finish(backup->restic, &child, err);
        if (attempt == 1)
            rf_step_note(backup->env, WAITING);
    }
}

/* An unfinished restore needs a backup that may be due to expire. */
static bool awaits_backup(const struct rf_node_guest *guest)
{
    rf_autojson json_t *record = rf_operation_load(guest->node->root, guest->asked->name);
    return rf_operation_of(record) == RF_OP_RESTORE || rf_guest_restoring(guest);
}

static void add_expired(const struct rf_backup *backup, const struct rf_node_guest *guest, json_t *all)
{
    const struct rf_series series = rf_series_of(backup->model, guest);
    rf_autojson json_t *managed = rf_series_managed(&series, backup->snapshots);
    rf_autojson json_t *expired = rf_series_expired(rf_series_retention(&series), managed);
    json_array_extend(all, expired);
}

static json_t *all_expired(const struct rf_backup *backup)
{
    const rf_node_model *model = backup->model;
    json_t *expired = json_array();
    add_expired(backup, NULL, expired);
    for (size_t i = 0; i < model->guests_count; i++)
        if (rf_guest_is_local(&model->guests[i]) && !awaits_backup(&model->guests[i]))
            add_expired(backup, &model->guests[i], expired);
    return expired;
}

/* Returns 1, or 0 if the repository is locked. restic 0.18 exits with 0 even if the server has refused to remove a
 * snapshot. */
static int try_forget(struct rf_backup *backup, const json_t *expired, bool last_attempt, rf_error **err)
{
    rf_autoargv struct rf_argv argv = {0};
    rf_autochild struct rf_child child = {0};
    rf_argv_list(&argv, RF_ARGV("forget", "--quiet"));
    for (size_t i = 0; i < json_array_size(expired); i++)
        rf_argv_add(&argv, rf_json_string(json_array_get(expired, i), "id"));
    rf_argv_add(&argv, NULL);
    if (rf_restic_run(backup->restic, RF_ARGV("unlock"), NULL, err) < 0 ||
        rf_restic_start(backup->restic, argv.words, NULL, false, &child, err) < 0)
        return -1;
    rf_child_wait(&child, -1);
    if (child.status == RF_RESTIC_LOCKED && !last_attempt)
        return 0;
    if (rf_restic_finish(backup->restic, &child, err) < 0 || rf_backup_reopen(backup, err) < 0)
        return -1;
    if (rf_snapshot_find(backup->snapshots, rf_json_string(json_array_get(expired, 0), "id")))
        return rf_fail(
            err, RF_FAILED,
            "the server does not remove expired backups; if it is append-only, set `backup.prune: elsewhere`");
    return 1;
}

/* The backups are chosen again for each attempt, because a restore may have begun to use one. */
static int forget_expired(struct rf_backup *backup, const char *pending, rf_error **err)
{
    const double deadline = rf_now() + PATIENCE;
    for (bool first = true;; first = false, sleep(RETRY_SECONDS)) {
        rf_autojson json_t *expired = all_expired(backup);
        if (!json_array_size(expired))
            return 0;
        const int done =
            rf_write_file(pending, "", 0, 0600, err) < 0 ? -1 : try_forget(backup, expired, rf_now() > deadline, err);
        if (done)
            return done < 0 ? -1 : 0;
        if (first)
            rf_step_note(backup->env, WAITING);
    }
}

/* Another member's uploads are unknown, but its new guest without a backup is likely to have one. */
static time_t upload_began(const struct rf_backup *backup, const struct rf_node_guest *guest)
{
    if (rf_guest_is_local(guest))
        return rf_backup_unfinished_since(guest);
    const struct rf_series series = rf_series_of(backup->model, guest);
    rf_autojson json_t *managed = rf_series_managed(&series, backup->snapshots);
    return guest->asked->backup && !json_array_size(managed) ? rf_record_time(rf_guest_record(guest, RF_REC_SETTLED))
                                                             : 0;
}

/* No snapshot refers to the data of an unfinished backup, so a prune would make it start from zero. A backup that
 * never ends must not let the repository fill, though. */
static const char *unfinished_guest(const struct rf_backup *backup)
{
    for (size_t i = 0; i < backup->model->guests_count; i++)
        if (time(NULL) - upload_began(backup, &backup->model->guests[i]) < WEEK)
            return backup->model->guests[i].asked->name;
    return NULL;
}

/* An expired backup may be the last one that can be restored. */
static bool has_lost_data(const rf_node_model *model)
{
    rf_autojson json_t *findings = rf_survey_findings(model);
    return json_object_get(findings, "damaged") || json_object_get(findings, "unreadable") ||
           json_object_size(json_object_get(findings, "lost"));
}

static json_t *damage_reports(const rf_cluster *cluster)
{
    return cluster ? json_object_get(json_object_get(cluster->shared, "settings"), DAMAGE_REPORTS) : NULL;
}

int rf_backup_report_damage(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    const char *repository = model->profile->backup.repository;
    if (cluster->state != RF_CLUSTER_MEMBER)
        return 0;
    const char *damaged = repository && has_lost_data(model) ? repository : NULL;
    const char *reported = rf_json_string(damage_reports(cluster), cluster->self->id);
    if (reported == damaged || rf_same(reported, damaged))
        return 0;
    rf_autojson json_t *patch = json_pack("{s:{s:{s:s?}}}", "settings", DAMAGE_REPORTS, cluster->self->id, damaged);
    return rf_cluster_update(cluster, env->runner, &(struct rf_cluster_update){.patch = patch, .minority = true}, err);
}

/* Another member that has reported this repository as damaged, or NULL. A local path is each node's own. */
static const char *reporting_member(const rf_node_model *model)
{
    const char *repository = model->profile->backup.repository, *node;
    json_t *reported;
    json_object_foreach(*repository == '/' && rf_storage_on_node(model, repository) ? NULL
                                                                                    : damage_reports(model->cluster),
                        node, reported)
    {
        if (rf_cluster_member(model->cluster, node) && !rf_same(node, model->cluster->self->id) &&
            rf_same(json_string_value(reported), repository))
            return node;
    }
    return NULL;
}

int rf_backup_prune(struct rf_backup *backup, bool scheduled, json_t *details, rf_error **err)
{
    const rf_node_model *model = backup->model;
    rf_autofree char *pending = rf_node_path(model, RF_BACKUP_STATE "/prune-pending");
    if (rf_backup_reopen(backup, err) < 0)
        return -1;
    rf_backup_compare_files(backup, true);
    if (has_lost_data(model))
        return json_object_set_new(
            details, "skipped", json_string("the repository is damaged or has lost backups; see 'richtfest status'"));
    if (reporting_member(model))
        return json_object_set_new(
            details, "skipped",
            json_sprintf("%s has found the repository damaged; see 'richtfest status' there", reporting_member(model)));
    if (forget_expired(backup, pending, err) < 0)
        return -1;
    if (!rf_exists(pending))
        return 0;
    if (scheduled && !rf_cluster_maintains_repository(model->cluster, model->profile))
        return 0; /* that member's own backups expire as often, and its prune frees the space of all */
    const char *unfinished = unfinished_guest(backup);
    if (unfinished)
        return json_object_set_new(details, "waiting_for", json_string(unfinished));
    if (run_exclusive(backup, RF_ARGV("prune", "--quiet", LOCK_WAIT), err) < 0)
        return -1;
    rf_integrity_pruned(model, backup->restic, RF_REC_BACKUP_FILES, NULL); /* a failure only costs a check */
    return rf_remove_file(pending, err);
}

void rf_backup_forget_files(const rf_node_model *model)
{
    rf_record_remove(rf_record(model->root, RF_REC_BACKUP_FILES, NULL), NULL);
}

static bool compared_recently(const rf_node_model *model)
{
    return labs(time(NULL) - rf_record_time(rf_record(model->root, RF_REC_BACKUP_FILES, NULL))) < FILES_SECONDS;
}

void rf_backup_compare_files(struct rf_backup *backup, bool written)
{
    const rf_node_model *model = backup->model;
    rf_autojson json_t *findings = model->profile->backup.repository ? rf_survey_findings(model) : NULL;
    if (!json_object_get(findings, "time") || json_object_get(findings, "error") || model->profile->backup.read_only ||
        rf_live_any(model) || (!written && compared_recently(model)) || rf_backup_prepare(backup, NULL) < 0)
        return;
    rf_autojson json_t *files = rf_integrity_files(backup->restic, NULL);
    if (!files)
        return;
    const enum rf_integrity integrity = rf_integrity_vanished(model, RF_REC_BACKUP_FILES, files)
                                            ? rf_integrity_check_structure(backup->restic, NULL)
                                            : RF_INTEGRITY_SOUND;
    if (integrity == RF_INTEGRITY_DAMAGED)
        rf_survey_note_damage(model, NULL);
    if (integrity != RF_INTEGRITY_UNKNOWN)
        rf_integrity_record(model, RF_REC_BACKUP_FILES, files, NULL);
}

static int refuse_loss(const rf_node_model *model, rf_error **err)
{
    rf_autojson json_t *findings = rf_survey_findings(model);
    if (!json_object_size(json_object_get(findings, "lost")))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "backups have vanished from the repository before they expired; see 'richtfest status', find the "
                   "cause, then run 'richtfest backup check --acknowledge'");
}

char *rf_backup_check_part(void)
{
    return rf_format("%d/%d", (int)(time(NULL) / WEEK % CHECK_PARTS) + 1, CHECK_PARTS);
}

/* Damage is recorded with its part, because the next check would read another one and pass. */
static int check_part(struct rf_backup *backup, const char *part, bool all, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (run_exclusive(backup, RF_ARGV("check", "--quiet", LOCK_WAIT, "--read-data-subset", part), &error) == 0)
        return 0;
    if (rf_error_has(error, RF_ERROR_DAMAGED))
        rf_survey_note_damage(backup->model, all ? NULL : part);
    return rf_fail_as(err, rf_error_code(error), error);
}

int rf_backup_check(struct rf_backup *backup, bool all, bool accept_loss, json_t *details, rf_error **err)
{
    rf_autojson json_t *findings = rf_survey_findings(backup->model);
    const char *failed = rf_json_string(findings, "part");
    rf_autofree char *part = all ? rf_strdup("100%") : rf_strdup(failed) ?: rf_backup_check_part();
    json_object_set_new(details, "part", json_string(part));
    if (rf_backup_open(backup, RF_BACKUP_READ, err) < 0 ||
        (accept_loss && rf_survey_accept_loss(backup->model, err) < 0) || check_part(backup, part, all, err) < 0)
        return -1;
    return (all || failed) && rf_survey_forget_damage(backup->model, err) < 0 ? -1 : refuse_loss(backup->model, err);
}
