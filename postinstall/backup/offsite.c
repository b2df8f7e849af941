/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/offsite.h"

#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/backup/creation.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/offsite_data.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/storage.h"
#include "postinstall/backup/survey.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/model/restoring.h"

#include <string.h>

enum { DAY = 23 * 3600, WEEK = 7 * 24 * 3600 }; /* a daily job does not start at the same second */

struct offsite {
    struct rf_backup *backup;
    rf_restic *restic;
    json_t *snapshots;
    json_t *findings;   /* see rf_survey_copy_findings */
    const json_t *last; /* the last success with this repository */
    json_t *adopted;    /* the names of guests that are not backed up here, but whose backups this run copies */
};

static void offsite_clear(struct offsite *self)
{
    rf_restic_free(self->restic);
    json_decref(self->snapshots);
    json_decref(self->findings);
    json_decref(self->adopted);
}

static rf_restic *prepare(const rf_node_model *model, const char *keys, const char *cache, rf_error **err)
{
    const char *repository = model->profile->backup.copy.repository;
    if (repository[0] != '/' || !rf_storage_on_node(model, repository))
        return rf_restic_new_copy(model->profile, keys, cache, err);
    rf_fail(err, RF_FAILED, "%s is on one of the node's own file systems; mount the storage there", repository);
    return NULL;
}

rf_restic *rf_offsite_create(const rf_node_model *model, const char *keys, rf_error **err)
{
    rf_autorestic rf_restic *restic = prepare(model, keys, NULL, err);
    rf_autojson json_t *snapshots = restic ? rf_repository_list(model, restic, true, NULL, err) : NULL;
    return snapshots ? RF_STEAL(restic) : NULL;
}

rf_restic *rf_offsite_open(const struct rf_backup *backup, rf_error **err)
{
    rf_autofree char *keys = rf_backup_keys_path(backup->model, ""), *work = rf_backup_work_directory(backup->model);
    rf_autofree char *cache = rf_format("%s/cache", work);
    return prepare(backup->model, keys, cache, err);
}

static bool same_snapshots(const json_t *one, const json_t *other)
{
    for (size_t i = 0; i < json_array_size(one); i++)
        if (!rf_snapshot_find(other, rf_json_string(json_array_get(one, i), "id")))
            return false;
    return json_array_size(one) == json_array_size(other);
}

/* A copy that began as a duplicate of the first repository's files has its id too, but soon other snapshots. The first
 * is listed before and after the copy, because a backup may end in between. */
static int check_distinct(struct rf_backup *backup, const rf_restic *copy, const json_t *copied, rf_error **err)
{
    rf_autojson json_t *first = rf_restic_identity(backup->restic, err),
                       *second = first ? rf_restic_identity(copy, err) : NULL;
    if (!second)
        return -1;
    if (!json_equal(json_object_get(first, "id"), json_object_get(second, "id")))
        return 0;
    const bool same = same_snapshots(backup->snapshots, copied);
    if (!same && rf_backup_reopen(backup, err) < 0)
        return -1;
    if (!same && !same_snapshots(backup->snapshots, copied))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "%s is the first repository under another address, so there is no copy; change "
                   "`backup.copy.repository`, or if you have duplicated the files, run 'richtfest backup run' first",
                   backup->model->profile->backup.copy.repository);
}

int rf_offsite_check_distinct(struct rf_backup *backup, const rf_restic *copy, rf_error **err)
{
    rf_autojson json_t *copied = rf_restic_snapshots(copy, false, err);
    return copied ? check_distinct(backup, copy, copied, err) : -1;
}

/* A copy that has vanished must raise an alert instead of being replaced. */
static int list(struct offsite *self, rf_error **err)
{
    json_decref(self->snapshots);
    const bool create = !self->last && !json_object_size(self->findings);
    self->snapshots = rf_repository_list(self->backup->model, self->restic, create, NULL, err);
    return self->snapshots ? 0 : -1;
}

typedef json_t *selector(const struct offsite *self, const struct rf_series *series, const char *job);

/* The id that a backup has in both repositories. */
static const char *origin(const json_t *snapshot)
{
    return rf_json_string(snapshot, "original") ?: rf_json_string(snapshot, "id");
}

static json_t *not_copied(const struct offsite *self, const json_t *snapshots)
{
    json_t *absent = json_array();
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (!rf_snapshot_find(self->snapshots, origin(json_array_get(snapshots, i))))
            json_array_append(absent, json_array_get(snapshots, i));
    return absent;
}

/* Those of `snapshots` that the copy lacks although they cannot have expired there. */
static json_t *wanted(const struct offsite *self, const struct rf_series *series, const json_t *snapshots)
{
    rf_autojson json_t *copied = rf_series_managed(series, self->snapshots), *absent = not_copied(self, snapshots);
    return rf_survey_vanished_early(rf_series_retention(series), series->profile->backup.copy.prune, copied, absent);
}

static json_t *select_absent(const struct offsite *self, const struct rf_series *series, const char *job)
{
    (void)job;
    rf_autojson json_t *own = rf_series_managed(series, self->backup->snapshots);
    return wanted(self, series, own);
}

static json_t *select_vanished(const struct offsite *self, const struct rf_series *series, const char *job)
{
    return wanted(self, series, json_object_get(json_object_get(self->findings, "seen"), job));
}

static json_t *select_expired(const struct offsite *self, const struct rf_series *series, const char *job)
{
    (void)job;
    rf_autojson json_t *copied = rf_series_managed(series, self->snapshots);
    return rf_series_expired(rf_series_retention(series), copied);
}

static json_t *select_seen(const struct offsite *self, const struct rf_series *series, const char *job)
{
    (void)job;
    rf_autojson json_t *copied = rf_series_managed(series, self->snapshots);
    json_t *seen = json_array();
    for (size_t i = 0; i < json_array_size(copied); i++) {
        const json_t *snapshot = json_array_get(copied, i);
        json_array_append_new(
            seen, json_pack("{s:s,s:I}", "id", origin(snapshot), "time", rf_json_integer(snapshot, "time", 0)));
    }
    return seen;
}

static bool is_monitored(const struct rf_node_guest *guest)
{
    return rf_guest_is_local(guest) && !rf_guest_restoring(guest);
}

/* {JOB: the chosen snapshots} for the identity and the guests of this node. */
static json_t *by_job(const struct offsite *self, selector *choose)
{
    const rf_node_model *model = self->backup->model;
    json_t *selected = json_object();
    for (size_t i = 0; i <= model->guests_count; i++) {
        const struct rf_node_guest *guest = i ? &model->guests[i - 1] : NULL;
        const struct rf_series series = rf_series_of(model, guest);
        rf_autofree char *job = rf_job_id((struct rf_job){guest ? RF_JOB_BACKUP : RF_JOB_NODE, guest});
        if (!guest || is_monitored(guest))
            json_object_set_new(selected, job, choose(self, &series, job));
    }
    return selected;
}

static json_t *collect(const struct offsite *self, selector *choose)
{
    rf_autojson json_t *jobs = by_job(self, choose);
    json_t *selected = json_array(), *snapshots;
    const char *job;
    json_object_foreach(jobs, job, snapshots)
    {
        json_array_extend(selected, snapshots);
    }
    return selected;
}

/* Whether the backup is of a disk that no guest has any more, and this node's to copy. */
static bool of_former_disk(const rf_node_model *model, const json_t *snapshot)
{
    const char *name = rf_json_string(snapshot, "guest"), *lineage = rf_json_string(snapshot, "lineage");
    const char *writer = rf_json_string(snapshot, "by");
    if (!name || !lineage || !writer)
        return false;
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    if (guest && strcmp(rf_lineage_of(guest).id, lineage) == 0)
        return false;
    return strcmp(writer, model->profile->node.id) == 0 ||
           (!rf_profile_cluster_node(model->profile, writer) &&
            rf_cluster_maintains_repository(model->cluster, model->profile));
}

static json_t *absent_of(const struct offsite *self, const struct rf_node_guest *guest)
{
    const struct rf_series series = rf_series_of(self->backup->model, guest);
    return select_absent(self, &series, NULL);
}

/* The last backups of a dead host may be the only newest data. Those of a host that answers are left to it, because
 * two nodes would each copy them. Returns the names of these guests, which the caller frees; NULL if there are none. */
static char *adopt_guests(struct offsite *self)
{
    const rf_node_model *model = self->backup->model;
    rf_autojson json_t *answers = NULL;
    char *left = NULL;
    self->adopted = json_object();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        rf_autojson json_t *absent = is_monitored(guest) ? NULL : absent_of(self, guest);
        if (!json_array_size(absent))
            continue;
        if (!answers && !rf_guest_is_local(guest))
            answers = rf_rpc_all(model->cluster, self->backup->env->runner, &(struct rf_rpc_call){.verb = "version"});
        if (!rf_guest_is_local(guest) && rf_rpc_result(answers, guest->host))
            rf_append(&left, "%s%s", left ? ", " : "", guest->asked->name);
        else
            json_object_set_new(self->adopted, guest->asked->name, json_true());
    }
    return left;
}

/* Including those of deleted and replaced guests, of which nothing else is left. */
static json_t *all_absent(const struct offsite *self)
{
    const rf_node_model *model = self->backup->model;
    rf_autojson json_t *lineages = json_object();
    json_t *absent = collect(self, select_absent), *snapshot;
    size_t i;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        rf_autojson json_t *more = json_object_get(self->adopted, guest->asked->name) ? absent_of(self, guest) : NULL;
        json_array_extend(absent, more);
    }
    json_array_foreach(self->backup->snapshots, i, snapshot)
    {
        const char *lineage = rf_json_string(snapshot, "lineage");
        if (!of_former_disk(model, snapshot) || json_object_get(lineages, lineage))
            continue;
        struct rf_series series = {model->profile, "guest", rf_json_string(snapshot, "guest"),
                                   rf_lineage_named(lineage)};
        series.lineage.fork = rf_series_latest_fork(&series, self->backup->snapshots, snapshot);
        rf_autojson json_t *more = select_absent(self, &series, NULL);
        json_array_extend(absent, more);
        json_object_set_new(lineages, lineage, json_true());
    }
    return absent;
}

static json_t *all_expired(const struct offsite *self)
{
    return collect(self, select_expired);
}

/* Runs the command on the chosen snapshots and returns their number. restic exits with 0 even if it skips one. */
static int process(struct offsite *self, json_t *(*choose)(const struct offsite *self), const char *const *command,
                   const char *failure, rf_error **err)
{
    rf_autojson json_t *selected = choose(self);
    rf_autoargv struct rf_argv argv = {0};
    if (!json_array_size(selected))
        return 0;
    rf_argv_list(&argv, command);
    for (size_t i = 0; i < json_array_size(selected); i++)
        rf_argv_add(&argv, rf_json_string(json_array_get(selected, i), "id"));
    rf_argv_add(&argv, NULL);
    rf_restic_unlock(self->restic);
    if (rf_restic_run(self->restic, argv.words, NULL, err) < 0 || list(self, err) < 0)
        return -1;
    rf_autojson json_t *left = choose(self);
    return json_array_size(left) ? rf_fail(err, RF_FAILED, "%s", failure) : (int)json_array_size(selected);
}

static int record_seen(struct offsite *self, rf_error **err)
{
    json_object_set_new(self->findings, "seen", by_job(self, select_seen));
    return rf_survey_copy_save(self->backup->model, self->findings, err);
}

/* `vanished` is from before the backups were copied. Those that are still absent are lost. */
static void note_losses(struct offsite *self, json_t *vanished)
{
    const char *job;
    json_t *snapshots;
    json_object_foreach(vanished, job, snapshots)
    {
        rf_autojson json_t *lost = not_copied(self, snapshots);
        if (json_array_size(snapshots))
            rf_step_note(self->backup->env, "%s: backups vanished from the off-site copy: %zu; copied again: %zu", job,
                         json_array_size(snapshots), json_array_size(snapshots) - json_array_size(lost));
        if (!json_array_size(lost))
            continue;
        if (!json_object_get(self->findings, "lost"))
            json_object_set_new(self->findings, "lost", json_object());
        json_object_set_new(json_object_get(self->findings, "lost"), job, json_true());
    }
}

/* Returns the number of backups that it has copied. */
static int copy_absent(struct offsite *self, bool accept_loss, rf_error **err)
{
    rf_autojson json_t *vanished = by_job(self, select_vanished);
    /* --no-lock concerns the first repository, whose check must not wait for days. */
    const int copied = process(self, all_absent, RF_ARGV("copy", "--quiet", "--no-lock", RF_RESTIC_WAIT),
                               "restic has not copied every backup; the next run tries again", err);
    if (copied < 0)
        return -1;
    note_losses(self, vanished);
    if (accept_loss)
        json_object_del(self->findings, "lost");
    return record_seen(self, err) < 0 ? -1 : copied;
}

/* Whether the time `key` of the last success is that old. `details` gets the time that holds after this run. */
static bool renew(const struct offsite *self, json_t *details, const char *key, time_t seconds)
{
    const time_t now = time(NULL), last = rf_json_integer(self->last, key, 0);
    const bool due = last > now || now - last >= seconds;
    json_object_set_new(details, key, json_integer(due ? now : last));
    return due;
}

static int prune(struct offsite *self, bool frees, rf_error **err)
{
    const int removed = process(
        self, all_expired, RF_ARGV("forget", "--quiet", RF_RESTIC_WAIT, frees ? "--prune" : NULL),
        "the server does not remove expired backups; if it is append-only, set `backup.copy.prune: elsewhere`", err);
    if (removed <= 0 || record_seen(self, err) < 0)
        return removed ? -1 : 0;
    return frees ? rf_offsite_data_pruned(self->backup->model, self->restic, err) : 0;
}

static int maintain(struct offsite *self, bool by_hand, json_t *details, rf_error **err)
{
    const rf_node_model *model = self->backup->model;
    const bool maintains = rf_cluster_maintains_repository(model->cluster, model->profile);
    const bool reads = (maintains && renew(self, details, "checked", WEEK)) || json_object_get(self->findings, "part");
    if (reads && rf_offsite_data_read(model, self->restic, self->findings, by_hand, err) < 0)
        return -1;
    if (model->profile->backup.copy.prune == RF_PRUNE_NODE && renew(self, details, "pruned", DAY))
        return prune(self, maintains, err);
    return 0;
}

int rf_offsite_update(struct rf_backup *backup, bool accept_loss, bool check, json_t *details, rf_error **err)
{
    const rf_node_model *model = backup->model;
    const char *repository = model->profile->backup.copy.repository;
    rf_autojson json_t *record = rf_job_record(model, (struct rf_job){RF_JOB_COPY, NULL});
    if (rf_backup_reopen(backup, err) < 0) /* first: after a swap of the repositories, it changes the findings */
        return -1;
    RF_CLEANUP(offsite_clear)
    struct offsite self = {backup, .findings = rf_survey_copy_findings(model),
                           .last = json_object_get(record, "success")};
    if (!rf_json_is(self.last, "repository", repository))
        self.last = NULL;
    if (!(self.restic = rf_offsite_open(backup, err)) || list(&self, err) < 0 ||
        check_distinct(backup, self.restic, self.snapshots, err) < 0)
        return -1;
    rf_autofree char *left = adopt_guests(&self);
    const int copied = copy_absent(&self, accept_loss, err);
    json_object_update_new(details,
                           json_pack("{s:s,s:i,s:s*}", "repository", repository, "copied", copied, "left", left));
    /* The packs that a failed run has uploaded are in no record, so their loss would go unnoticed. */
    const bool suspect = check || json_object_get(record, "failure");
    if (copied < 0 || rf_offsite_data_verify(backup, self.restic, self.findings, suspect, err) < 0)
        return -1;
    if (json_object_get(self.findings, "lost"))
        return rf_fail(
            err, RF_FAILED,
            "backups have vanished from %s before they expired, and the first repository no longer has them; "
            "find the cause, then run 'richtfest backup copy --acknowledge'",
            repository);
    return maintain(&self, check, details, err);
}

bool rf_offsite_behind(const rf_node_model *model)
{
    size_t count;
    rf_autofree struct rf_job *jobs = rf_backup_jobs(model, &count);
    rf_autojson json_t *copy = rf_job_record(model, (struct rf_job){RF_JOB_COPY, NULL});
    const json_int_t began = rf_json_integer(json_object_get(copy, "success"), "time", 0);
    for (size_t i = 0; !json_object_get(copy, "failure") && i < count; i++) {
        rf_autojson json_t *record = rf_job_record(model, jobs[i]);
        const json_t *success = json_object_get(record, "success");
        const json_int_t ended =
            rf_json_integer(success, "time", 0) + (json_int_t)json_number_value(json_object_get(success, "seconds"));
        if (rf_job_saves(jobs[i].kind) && ended > began && ended <= time(NULL))
            return true;
    }
    return false;
}

json_t *rf_offsite_snapshots(const struct rf_backup *backup, rf_error **err)
{
    rf_autorestic rf_restic *copy = rf_offsite_open(backup, err);
    return copy ? rf_restic_snapshots(copy, false, err) : NULL;
}

int rf_offsite_use(struct rf_backup *backup, rf_error **err)
{
    rf_restic *copy = rf_backup_prepare(backup, err) < 0 ? NULL : rf_offsite_open(backup, err);
    if (!copy)
        return -1;
    rf_backup_close(backup);
    backup->restic = copy;
    backup->offsite = true;
    backup->snapshots = rf_restic_snapshots(copy, false, err);
    return backup->snapshots ? 0 : -1;
}
