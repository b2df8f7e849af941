/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/offsite.h"

#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/maintain.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/storage.h"
#include "postinstall/model/restoring.h"

#include <string.h>

enum { DAY = 23 * 3600, WEEK = 7 * 24 * 3600 }; /* a daily job does not start at the same second */

struct offsite {
    struct rf_backup *backup;
    rf_restic *restic;
    json_t *snapshots;
    const json_t *last; /* the last success with this repository */
};

static void offsite_clear(struct offsite *self)
{
    rf_restic_free(self->restic);
    json_decref(self->snapshots);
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
    rf_autojson json_t *snapshots = restic ? rf_restic_snapshots(restic, true, err) : NULL;
    return snapshots ? RF_STEAL(restic) : NULL;
}

/* A copy that has vanished must raise an alert instead of being replaced. */
static int list(struct offsite *self, rf_error **err)
{
    json_decref(self->snapshots);
    self->snapshots = rf_restic_snapshots(self->restic, !self->last, err);
    return self->snapshots ? 0 : -1;
}

typedef void selector(const struct offsite *self, const struct rf_series *series, json_t *selected);

/* Older backups that the copy lacks have expired there, by whichever rules apply. */
static void select_new(const struct offsite *self, const struct rf_series *series, json_t *selected)
{
    rf_autojson json_t *own = rf_series_managed(series, self->backup->snapshots);
    rf_autojson json_t *copied = rf_series_managed(series, self->snapshots);
    const json_int_t newest = rf_json_integer(json_array_get(copied, json_array_size(copied) - 1), "time", 0);
    for (size_t i = 0; i < json_array_size(own); i++) {
        json_t *snapshot = json_array_get(own, i);
        const char *id = rf_json_string(snapshot, "original") ?: rf_json_string(snapshot, "id");
        if (rf_json_integer(snapshot, "time", 0) >= newest && !rf_snapshot_find(copied, id))
            json_array_append(selected, snapshot);
    }
}

static void select_expired(const struct offsite *self, const struct rf_series *series, json_t *selected)
{
    rf_autojson json_t *copied = rf_series_managed(series, self->snapshots);
    rf_autojson json_t *expired = rf_series_expired(series->profile, copied);
    json_array_extend(selected, expired);
}

static json_t *collect(const struct offsite *self, selector *choose)
{
    const rf_node_model *model = self->backup->model;
    json_t *selected = json_array();
    for (size_t i = 0; i <= model->guests_count; i++) {
        const struct rf_node_guest *guest = i ? &model->guests[i - 1] : NULL;
        const struct rf_series series = rf_series_of(model, guest);
        if (!guest || (rf_guest_is_local(guest) && !rf_guest_restoring(guest)))
            choose(self, &series, selected);
    }
    return selected;
}

/* Runs the command on the chosen snapshots and returns their number. restic exits with 0 even if it skips one. */
static int process(struct offsite *self, selector *choose, const char *const *command, const char *failure,
                   rf_error **err)
{
    rf_autojson json_t *selected = collect(self, choose);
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
    rf_autojson json_t *left = collect(self, choose);
    return json_array_size(left) ? rf_fail(err, RF_FAILED, "%s", failure) : (int)json_array_size(selected);
}

/* Whether the time `key` of the last success is that old. `details` gets the time that holds after this run. */
static bool renew(const struct offsite *self, json_t *details, const char *key, time_t seconds)
{
    const time_t now = time(NULL), last = rf_json_integer(self->last, key, 0);
    const bool due = last > now || now - last >= seconds;
    json_object_set_new(details, key, json_integer(due ? now : last));
    return due;
}

static int maintain(struct offsite *self, json_t *details, rf_error **err)
{
    const rf_node_model *model = self->backup->model;
    const bool maintains = rf_cluster_maintains_repository(model->cluster, model->profile);
    rf_autofree char *part = rf_backup_check_part();
    if (model->profile->backup.copy.prune == RF_PRUNE_NODE && renew(self, details, "pruned", DAY) &&
        process(self, select_expired, RF_ARGV("forget", "--quiet", RF_RESTIC_WAIT, maintains ? "--prune" : NULL),
                "the server does not remove expired backups; if it is append-only, set `backup.copy.prune: elsewhere`",
                err) < 0)
        return -1;
    if (!maintains || !renew(self, details, "checked", WEEK))
        return 0;
    rf_restic_unlock(self->restic);
    return rf_restic_run(self->restic, RF_ARGV("check", "--quiet", RF_RESTIC_WAIT, "--read-data-subset", part), NULL,
                         err);
}

int rf_offsite_update(struct rf_backup *backup, json_t *details, rf_error **err)
{
    const rf_node_model *model = backup->model;
    const char *repository = model->profile->backup.copy.repository;
    rf_autofree char *keys = rf_backup_keys_path(model, ""), *work = rf_backup_work_directory(model);
    rf_autofree char *cache = rf_format("%s/cache", work);
    rf_autojson json_t *record = rf_job_record(model, (struct rf_job){RF_JOB_COPY, NULL});
    RF_CLEANUP(offsite_clear) struct offsite self = {backup, .last = json_object_get(record, "success")};
    if (strcmp(rf_json_string(self.last, "repository") ?: "", repository) != 0)
        self.last = NULL;
    if (rf_backup_reopen(backup, err) < 0 || !(self.restic = prepare(model, keys, cache, err)) || list(&self, err) < 0)
        return -1;
    /* --no-lock concerns the first repository, whose check must not wait for days. */
    const int copied = process(&self, select_new, RF_ARGV("copy", "--quiet", "--no-lock", RF_RESTIC_WAIT),
                               "restic has not copied every backup; the next run tries again", err);
    json_object_update_new(details, json_pack("{s:s,s:i}", "repository", repository, "copied", copied));
    return copied < 0 ? -1 : maintain(&self, details, err);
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
