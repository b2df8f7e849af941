/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/survey.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/creation.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/storage.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/record.h"

#include <string.h>

/* The timer runs every five minutes. */
enum { INTERVAL = 55 * 60, DAY = 24 * 3600 };

enum acquaintance { FIRST, SAME, CHANGED };

static enum acquaintance acquaintance(const rf_node_model *model)
{
    rf_autofree char *opened = rf_record_line(rf_record(model->root, RF_REC_REPOSITORY, NULL));
    return !opened ? FIRST : strcmp(opened, model->profile->backup.repository) == 0 ? SAME : CHANGED;
}

/* Empty if the file is about another repository. */
static json_t *load_about(const rf_node_model *model, enum rf_record_kind kind, const char *repository)
{
    rf_autojson json_t *found = rf_record_load(rf_record(model->root, kind, NULL));
    const char *about = rf_json_string(found, "repository");
    return about && repository && strcmp(about, repository) == 0 ? RF_STEAL(found) : json_object();
}

static json_t *load(const rf_node_model *model, enum rf_record_kind kind)
{
    return load_about(model, kind, model->profile->backup.repository);
}

static int save(const rf_node_model *model, enum rf_record_kind kind, json_t *document, rf_error **err)
{
    json_object_set_new(document, "repository", json_string(model->profile->backup.repository));
    return rf_record_save(rf_record(model->root, kind, NULL), document, err);
}

static bool on_node(const rf_node_model *model)
{
    const char *repository = model->profile->backup.repository;
    return repository[0] == '/' && rf_storage_on_node(model, repository);
}

int rf_survey_check_storage(const rf_node_model *model, rf_error **err)
{
    const char *repository = model->profile->backup.repository;
    rf_autofree char *config = rf_format("%s/config", repository);
    rf_autojson json_t *before = load(model, RF_REC_SURVEY);
    if (!on_node(model) || (rf_exists(config) && !rf_json_false(before, "on_node")))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s is on one of the node's own file systems, where backups would be lost with the node; mount the "
                   "backup storage there, or change `backup.repository`",
                   repository);
}

/* Besides the members of rf_survey_findings, `before` and `after` have "seen": {JOB: [{"id", "time"}]}, "void": {JOB:
 * the success that no longer counts} and "probed". */
struct survey {
    const rf_node_model *model;
    enum acquaintance acquaintance;
    struct rf_job *jobs;
    size_t count;
    json_t *successes; /* job id → its last success */
    json_t *before, *after;
    json_t *unreadable;
    const json_t *snapshots;
};

static void survey_clear(struct survey *survey)
{
    free(survey->jobs);
    json_decref(survey->successes);
    json_decref(survey->before);
    json_decref(survey->after);
    json_decref(survey->unreadable);
}

static json_t *entry(const json_t *findings, const char *section, const char *key)
{
    return json_object_get(json_object_get(findings, section), key);
}

static void set_entry(json_t *findings, const char *section, const char *key, json_t *value)
{
    if (!json_object_get(findings, section))
        json_object_set_new(findings, section, json_object());
    json_object_set_new(json_object_get(findings, section), key, value);
}

/* Before the listing, which would lack the snapshot of a backup that ends meanwhile. */
static void read_successes(struct survey *survey)
{
    survey->jobs = rf_backup_jobs(survey->model, &survey->count);
    survey->successes = json_object();
    for (size_t i = 0; i < survey->count; i++) {
        rf_autofree char *id = rf_job_id(survey->jobs[i]);
        rf_autojson json_t *record = rf_job_record(survey->model, survey->jobs[i]);
        json_object_set(survey->successes, id, json_object_get(record, "success"));
    }
}

static json_t *brief(const char *id, const json_t *dated)
{
    return json_pack("{s:s,s:I,s:O*,s:O*}", "id", id, "time", rf_json_integer(dated, "time", 0), "epoch",
                     json_object_get(dated, "epoch"), "term", json_object_get(dated, "term"));
}

/* The snapshots of the last survey and the last success that the repository lacks. */
static json_t *vanished(const struct survey *survey, const char *job)
{
    const json_t *seen = entry(survey->before, "seen", job), *success = json_object_get(survey->successes, job);
    const char *last = rf_json_string(success, "snapshot");
    json_t *missing = json_array();
    for (size_t i = 0; i < json_array_size(seen); i++)
        if (!rf_snapshot_find(survey->snapshots, rf_json_string(json_array_get(seen, i), "id")))
            json_array_append(missing, json_array_get(seen, i));
    if (last && survey->acquaintance != CHANGED && !json_equal(success, entry(survey->before, "void", job)) &&
        !rf_snapshot_future(success) && !rf_snapshot_find(survey->snapshots, last) && !rf_snapshot_find(missing, last))
        json_array_append_new(missing, brief(last, success));
    return missing;
}

/* The retention of another machine is unknown, but every one keeps the newest backup. */
json_t *rf_survey_vanished_early(struct rf_retention keep, enum rf_prune prune, const json_t *managed, json_t *missing)
{
    const json_int_t newest = rf_json_integer(json_array_get(managed, json_array_size(managed) - 1), "time", 0);
    rf_autojson json_t *all = json_copy((json_t *)managed);
    json_array_extend(all, missing);
    rf_autojson json_t *expired = rf_series_expired(keep, all);
    json_t *early = json_array();
    for (size_t i = 0; i < json_array_size(missing); i++) {
        json_t *snapshot = json_array_get(missing, i);
        if (prune == RF_PRUNE_NODE ? !rf_snapshot_find(expired, rf_json_string(snapshot, "id"))
                                   : rf_json_integer(snapshot, "time", 0) >= newest)
            json_array_append(early, snapshot);
    }
    return early;
}

static void compare_series(struct survey *survey, const struct rf_node_guest *guest, const char *job)
{
    const struct rf_series series = rf_series_of(survey->model, guest);
    rf_autojson json_t *managed = rf_series_managed(&series, survey->snapshots), *missing = vanished(survey, job);
    json_t *seen = json_array(), *snapshot;
    size_t i;
    json_array_foreach(managed, i, snapshot)
    {
        json_array_append_new(seen, brief(rf_json_string(snapshot, "id"), snapshot));
    }
    set_entry(survey->after, "seen", job, seen);
    rf_autojson json_t *early =
        rf_survey_vanished_early(rf_series_retention(&series), series.profile->backup.prune, managed, missing);
    json_array_foreach(early, i, snapshot)
    {
        if (rf_json_integer(snapshot, "time", 0) >= rf_json_integer(entry(survey->after, "lost", job), "time", 0))
            set_entry(survey->after, "lost", job, json_incref(snapshot));
    }
    if (*series.lineage.id && rf_series_conflicts(&series, survey->snapshots))
        set_entry(survey->after, "conflicts", series.name, json_string(series.lineage.id));
    json_array_foreach(survey->snapshots, i, snapshot)
    {
        if (rf_series_names(&series, snapshot) && rf_snapshot_future(snapshot))
            json_array_append(json_object_get(survey->after, "future"), json_object_get(snapshot, "id"));
    }
}

/* A restore test or a check outlives the snapshots that it read, but not their repository. */
static void compare(struct survey *survey, struct rf_job job)
{
    rf_autofree char *id = rf_job_id(job);
    json_t *success = json_object_get(survey->successes, id);
    const bool saves = rf_job_saves(job.kind);
    const bool suspect = saves || survey->acquaintance == CHANGED || !json_array_size(survey->snapshots) ||
                         json_equal(success, entry(survey->before, "void", id));
    if (saves)
        compare_series(survey, job.guest, id);
    if (success && suspect && !rf_snapshot_find(survey->snapshots, rf_json_string(success, "snapshot")))
        set_entry(survey->after, "void", id, json_incref(success));
}

/* After a change of `backup.repository`, only the job's record knows the last backup. */
static json_t *in_former_repository(const struct survey *survey, const struct rf_node_guest *guest)
{
    rf_autofree char *job = rf_job_id((struct rf_job){RF_JOB_BACKUP, guest});
    const json_t *success = json_object_get(survey->successes, job);
    const char *id = rf_json_string(success, "snapshot");
    return survey->acquaintance == CHANGED && id && !rf_snapshot_future(success) ? brief(id, success) : NULL;
}

/* The clock may catch up with a snapshot that was dated ahead, which then looks newer than it is. */
static void remember_misdated(struct survey *survey)
{
    const char *id;
    json_t *value;
    size_t i;
    json_object_foreach(json_object_get(survey->before, "misdated"), id, value)
    {
        if (rf_snapshot_find(survey->snapshots, id))
            set_entry(survey->after, "misdated", id, json_true());
    }
    json_array_foreach(json_object_get(survey->after, "future"), i, value)
    {
        set_entry(survey->after, "misdated", json_string_value(value), json_true());
    }
}

/* A guest may be restored on another node than the one that monitors its backups, and after it was deleted. */
static void remember_newest(struct survey *survey, const struct rf_node_guest *guest)
{
    const struct rf_series series = rf_series_of(survey->model, guest);
    const json_t *newest = rf_series_newest(&series, survey->snapshots, 0);
    rf_autojson json_t *known =
        json_incref(entry(survey->before, "newest", series.name)) ?: in_former_repository(survey, guest);
    const bool vanished = known && !rf_snapshot_find(survey->snapshots, rf_json_string(known, "id"));
    if (vanished && (!newest || rf_version_newer(rf_version_of(known), rf_version_of(newest))))
        set_entry(survey->after, "newest", series.name, json_incref(known));
    else if (newest)
        set_entry(survey->after, "newest", series.name, brief(rf_json_string(newest, "id"), newest));
}

static void probe_server(struct survey *survey, enum rf_backup_access access)
{
    const json_int_t age = time(NULL) - rf_json_integer(survey->before, "probed", 0);
    json_object_set(survey->after, "probed", json_object_get(survey->before, "probed"));
    json_object_set(survey->after, "append_only", json_object_get(survey->before, "append_only"));
    if (access == RF_BACKUP_READ || survey->model->profile->backup.read_only ||
        (access == RF_BACKUP_WRITE && age >= 0 && age < DAY))
        return;
    const int append_only = rf_storage_append_only(survey->model);
    json_object_set_new(survey->after, "probed", json_integer(time(NULL)));
    json_object_del(survey->after, "append_only");
    if (append_only >= 0)
        json_object_set_new(survey->after, "append_only", json_boolean(append_only));
}

static int conclude(struct survey *survey, enum rf_backup_access access, rf_error **err)
{
    const rf_node_model *model = survey->model;
    survey->after = json_pack("{s:I,s:b,s:[],s:o*}", "time", (json_int_t)time(NULL), "on_node", on_node(model),
                              "future", "lost", json_copy(json_object_get(survey->before, "lost")));
    for (size_t i = 0; i < survey->count; i++)
        compare(survey, survey->jobs[i]);
    for (size_t i = 0; i < model->guests_count; i++)
        remember_newest(survey, &model->guests[i]);
    remember_misdated(survey);
    if (json_array_size(survey->unreadable))
        json_object_set(survey->after, "unreadable", survey->unreadable);
    probe_server(survey, access);
    if (save(model, RF_REC_SURVEY, survey->after, err) < 0 ||
        rf_record_remove(rf_record(model->root, RF_REC_SURVEY_FAILURE, NULL), err) < 0)
        return -1;
    return survey->acquaintance == SAME ? 0
                                        : rf_record_write(rf_record(model->root, RF_REC_REPOSITORY, NULL),
                                                          model->profile->backup.repository, err);
}

static void record_failure(const rf_node_model *model, const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    json_t *message = json_string(text);
    rf_autojson json_t *failure = json_pack("{s:o}", "error", message ? message : json_string("unknown error"));
    save(model, RF_REC_SURVEY_FAILURE, failure, NULL);
}

/* The two repositories are swapped to restore from the copy. Damage stays with the one that has it. */
static void follow_swap(const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    rf_autojson json_t *former_first = load_about(model, RF_REC_SURVEY_DAMAGE, profile->backup.copy.repository);
    rf_autojson json_t *former_copy = load_about(model, RF_REC_SURVEY_COPY, profile->backup.repository);
    rf_autojson json_t *read_all = json_pack("{s:b,s:s}", "damaged", true, "part", "100%");
    if (json_object_get(former_first, "damaged") && rf_survey_copy_save(model, read_all, NULL) == 0)
        rf_survey_forget_damage(model, NULL);
    if (json_object_get(former_copy, "damaged"))
        rf_survey_note_damage(model, NULL);
}

/* A repository that has vanished must raise an alert. Replacing it would hide the loss of every backup. */
json_t *rf_survey_take(const struct rf_backup *backup, enum rf_backup_access access, rf_error **err)
{
    const rf_node_model *model = backup->model;
    rf_autolock struct rf_lock held = {0};
    rf_autoerror rf_error *error = NULL;
    if (rf_record_lock(rf_record(model->root, RF_LOCK_SURVEY, NULL), "richtfest backup", &held, err) < 0)
        return NULL;
    RF_CLEANUP(survey_clear) struct survey survey = {model, acquaintance(model), .before = load(model, RF_REC_SURVEY)};
    const bool create = access == RF_BACKUP_CREATE || (access == RF_BACKUP_WRITE && survey.acquaintance != SAME);
    if (survey.acquaintance == CHANGED)
        follow_swap(model);
    read_successes(&survey);
    survey.unreadable = json_array();
    rf_autojson json_t *snapshots = rf_survey_check_storage(model, &error) < 0
                                        ? NULL
                                        : rf_repository_list(model, backup->restic, create, survey.unreadable, &error);
    if (!snapshots) {
        record_failure(model, error);
        if (err)
            *err = RF_STEAL(error);
        return NULL;
    }
    survey.snapshots = snapshots;
    const bool optional = access == RF_BACKUP_READ; /* a full state volume must not prevent a restore */
    return conclude(&survey, access, optional ? NULL : err) < 0 && !optional ? NULL : RF_STEAL(snapshots);
}

json_t *rf_survey_findings(const rf_node_model *model)
{
    rf_autojson json_t *failure = load(model, RF_REC_SURVEY_FAILURE), *damage = load(model, RF_REC_SURVEY_DAMAGE);
    json_t *findings = load(model, RF_REC_SURVEY);
    json_object_set(findings, "damaged", json_object_get(damage, "damaged"));
    json_object_set(findings, "part", json_object_get(damage, "part"));
    json_object_set(findings, "error", json_object_get(failure, "error"));
    return findings;
}

bool rf_survey_due(const rf_node_model *model)
{
    rf_autojson json_t *findings = rf_survey_findings(model);
    const json_int_t age = time(NULL) - rf_json_integer(findings, "time", 0);
    return json_object_get(findings, "error") || (acquaintance(model) != FIRST && (age < 0 || age >= INTERVAL));
}

static bool of_current_disk(const rf_node_model *model, const struct rf_node_guest *guest, const json_t *success)
{
    const struct rf_lineage lineage = rf_series_of(model, guest).lineage;
    const char *id = rf_json_string(success, "lineage");
    return id ? strcmp(id, lineage.id) == 0 : lineage.inherits;
}

json_t *rf_survey_copy_findings(const rf_node_model *model)
{
    return load_about(model, RF_REC_SURVEY_COPY, model->profile->backup.copy.repository);
}

int rf_survey_copy_save(const rf_node_model *model, json_t *findings, rf_error **err)
{
    json_object_set_new(findings, "repository", json_string(model->profile->backup.copy.repository));
    return rf_record_save(rf_record(model->root, RF_REC_SURVEY_COPY, NULL), findings, err);
}

static bool copy_holds(const rf_node_model *model, const char *repository)
{
    rf_autojson json_t *findings = rf_survey_copy_findings(model);
    return strcmp(repository, model->profile->backup.copy.repository ?: "") == 0 &&
           !json_object_get(findings, "damaged") && !json_object_size(json_object_get(findings, "lost"));
}

json_t *rf_survey_record(const rf_node_model *model, struct rf_job job)
{
    rf_autofree char *id = rf_job_id(job);
    rf_autojson json_t *findings = load(model, RF_REC_SURVEY);
    json_t *record = rf_job_record(model, job), *success = json_object_get(record, "success");
    const char *copy = rf_json_string(success, "repository");
    if (success && (acquaintance(model) == CHANGED || (copy && !copy_holds(model, copy)) ||
                    json_equal(success, entry(findings, "void", id)) || !of_current_disk(model, job.guest, success))) {
        json_object_set(record, "since", json_object_get(success, "time"));
        json_object_set_new(record, "outdated", json_true());
        json_object_del(record, "success");
    }
    return record;
}

int rf_survey_accept_loss(const rf_node_model *model, rf_error **err)
{
    rf_autolock struct rf_lock held = {0};
    if (rf_record_lock(rf_record(model->root, RF_LOCK_SURVEY, NULL), "richtfest backup", &held, err) < 0)
        return -1;
    rf_autojson json_t *findings = load(model, RF_REC_SURVEY);
    const bool had_lost = json_object_del(findings, "lost") == 0, had_newest = json_object_del(findings, "newest") == 0;
    return had_lost || had_newest ? save(model, RF_REC_SURVEY, findings, err) : 0;
}

void rf_survey_note_damage(const rf_node_model *model, const char *part)
{
    rf_autojson json_t *known = load(model, RF_REC_SURVEY_DAMAGE),
                       *damage = json_pack("{s:b,s:s*}", "damaged", true, "part", part);
    if (!part || !json_object_get(known, "damaged"))
        save(model, RF_REC_SURVEY_DAMAGE, damage, NULL);
}

int rf_survey_forget_damage(const rf_node_model *model, rf_error **err)
{
    return rf_record_remove(rf_record(model->root, RF_REC_SURVEY_DAMAGE, NULL), err);
}
