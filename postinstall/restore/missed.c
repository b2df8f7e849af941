/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/missed.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/partial.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/survey.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"

#include <sys/stat.h>

enum { FAILURE_SECONDS = 3 * 24 * 3600 };

static int refuse_newer(const char *name, const json_t *chosen, const json_t *other, const char *whereabouts,
                        rf_error **err)
{
    if (!json_is_object(other) || !rf_version_newer(rf_version_of(other), rf_version_of(chosen)))
        return 0;
    rf_autofree char *date = rf_date_text(rf_version_of(other).time);
    return rf_fail(err, RF_FAILED, "the newer backup %.8s of %s from %s %s; --at %.8s selects the older one",
                   rf_json_string(other, "id"), name, date, whereabouts, rf_json_string(chosen, "id"));
}

static int check_copy(const struct rf_backup *backup, const struct rf_node_guest *guest, time_t limit,
                      const json_t *chosen, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    rf_autojson json_t *copied = rf_offsite_snapshots(backup, &why);
    rf_autofree char *cause = rf_error_text(why);
    if (!copied) {
        rf_step_note(backup->env, "cannot look for a newer backup in the off-site copy: %s", cause);
        return 0;
    }
    const struct rf_series series = rf_series_of(backup->model, guest);
    const json_t *newest = rf_series_newest(&series, copied, limit);
    if (rf_snapshot_find(backup->snapshots, rf_json_string(newest, "original")))
        return 0;
    return refuse_newer(guest->asked->name, chosen, newest,
                        "is only in the off-site copy (see " RF_DOCS "/how-to/backup.md#keep-an-off-site-copy)", err);
}

static int refuse_misdated(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *findings,
                           const json_t *chosen, rf_error **err)
{
    rf_autojson json_t *record = rf_job_record(backup->model, (struct rf_job){RF_JOB_BACKUP, guest});
    const char *id = rf_json_string(chosen, "id");
    const json_t *last =
        rf_snapshot_find(backup->snapshots, rf_json_string(json_object_get(record, "success"), "snapshot"));
    if (!json_object_get(json_object_get(findings, "misdated"), id) || !last ||
        rf_version_of(last).time >= rf_version_of(chosen).time)
        return 0;
    return rf_fail(err, RF_FAILED,
                   "backup %.8s of %s was once dated in the future, and may be older than backup %.8s, the last one "
                   "from this node; choose one with --at ID",
                   id, guest->asked->name, rf_json_string(last, "id"));
}

/* Only the node that wrote a backup reports its loss, and that node may be gone. */
static const json_t *vanished_elsewhere(const struct rf_backup *backup, const json_t *findings, const char *name)
{
    const json_t *known = json_object_get(json_object_get(findings, "newest"), name);
    return rf_snapshot_find(backup->snapshots, rf_json_string(known, "id")) ? NULL : known;
}

static int refuse_unreadable(const json_t *findings, const json_t *chosen, rf_error **err)
{
    const char *id = json_string_value(json_array_get(json_object_get(findings, "unreadable"), 0));
    return id ? rf_fail(err, RF_FAILED,
                        "the file snapshots/%s of the repository is corrupt, and may be a newer backup (see " RF_DOCS
                        "/how-to/backup.md#repair-a-repository); --at %.8s selects the newest readable one",
                        id, rf_json_string(chosen, "id"))
              : 0;
}

/* The lost host may have given the guest another disk without this node's knowledge. */
static int refuse_later_disk(const struct rf_backup *backup, const struct rf_node_guest *guest, time_t limit,
                             const json_t *chosen, rf_error **err)
{
    const struct rf_series own = rf_series_of(backup->model, guest),
                           named = {own.profile, own.key, own.name, {.inherits = false}};
    const json_t *newest = rf_series_newest(&named, backup->snapshots, limit);
    if (rf_guest_placement(guest) != RF_GUEST_LOST || !newest || rf_series_owns(&own, newest) ||
        rf_series_foreign(&own, newest))
        return 0;
    return refuse_newer(own.name, chosen, newest, "is of another disk, which its last host may have had", err);
}

int rf_missed_refuse_unlisted(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                              const json_t *chosen, rf_error **err)
{
    const time_t limit = rf_series_limit(at);
    rf_autofree char *job = rf_job_id((struct rf_job){RF_JOB_BACKUP, guest});
    rf_autojson json_t *findings = rf_survey_findings(backup->model);
    const json_t *vanished = json_object_get(json_object_get(findings, "lost"), job)
                                 ?: vanished_elsewhere(backup, findings, guest->asked->name);

    if (limit >= 0 &&
        (refuse_unreadable(findings, chosen, err) < 0 || refuse_misdated(backup, guest, findings, chosen, err) < 0 ||
         refuse_later_disk(backup, guest, limit, chosen, err) < 0))
        return -1;
    if (limit && rf_version_of(vanished).time > limit)
        return 0;
    return refuse_newer(guest->asked->name, chosen, vanished, "has vanished from the repository, or is in a former one",
                        err);
}

int rf_missed_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                     const json_t *chosen, rf_error **err)
{
    const time_t limit = rf_series_limit(at);
    if (limit >= 0 && backup->model->profile->backup.copy.repository &&
        check_copy(backup, guest, limit, chosen, err) < 0)
        return -1;
    return rf_missed_refuse_unlisted(backup, guest, at, chosen, err);
}

static time_t failed_at(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_partial_failure_path(guest->node, guest->asked->name);
    struct stat status;
    return stat(path, &status) == 0 && time(NULL) - status.st_mtime < FAILURE_SECONDS ? status.st_mtime : 0;
}

void rf_missed_note_failure(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_partial_failure_path(guest->node, guest->asked->name);
    if (!failed_at(guest))
        rf_write_file(path, "", 0, 0600, NULL);
}

int rf_missed_refuse_later(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                           rf_error **err)
{
    const time_t failed = failed_at(guest);
    const struct rf_series series = rf_series_of(backup->model, guest);
    const json_t *meant = failed ? rf_series_newest(&series, backup->snapshots, failed) : NULL;
    if (!meant || rf_version_of(chosen).time <= failed)
        return 0;
    rf_autofree char *date = rf_date_text(failed);
    return rf_fail(err, RF_BAD_MACHINE,
                   "a restore of %s failed on %s, when its newest backup was %.8s; backup %.8s was taken since, so "
                   "choose one with --at ID",
                   series.name, date, rf_json_string(meant, "id"), rf_json_string(chosen, "id"));
}

void rf_missed_note_readable(const struct rf_node_guest *guest, const char *id, bool readable)
{
    const struct rf_record record = rf_record(guest->node->root, RF_REC_UNREADABLE_BACKUPS, guest->asked->name);
    rf_autojson json_t *ids = rf_record_load(record) ?: json_object();
    if ((readable ? json_object_del(ids, id) : json_object_set_new(ids, id, json_true())) == 0)
        rf_record_save(record, ids, NULL);
}

bool rf_missed_unreadable(const struct rf_node_guest *guest, const char *id)
{
    rf_autojson json_t *ids =
        rf_record_load(rf_record(guest->node->root, RF_REC_UNREADABLE_BACKUPS, guest->asked->name));
    return rf_json_true(ids, id);
}

int rf_missed_pass_over(const struct rf_backup *backup, const struct rf_node_guest *guest, const json_t *chosen,
                        rf_error **err)
{
    const struct rf_record record = rf_guest_record(guest, RF_REC_PASSED_OVER);
    rf_autojson json_t *before = rf_record_load(record), *ids = json_object();
    for (size_t i = 0; i < json_array_size(backup->snapshots); i++) {
        const json_t *other = json_array_get(backup->snapshots, i);
        const char *id = rf_json_string(other, "id");
        const bool newer = rf_version_of(other).time > rf_version_of(chosen).time;
        if (rf_json_is(other, "guest", guest->asked->name) && other != chosen && (newer || rf_json_true(before, id)))
            json_object_set_new(ids, id, json_true());
    }
    return json_object_size(ids) ? rf_record_save(record, ids, err) : rf_record_remove(record, err);
}

bool rf_missed_passed_over(const struct rf_node_guest *guest, const char *id)
{
    rf_autojson json_t *ids = rf_record_load(rf_guest_record(guest, RF_REC_PASSED_OVER));
    return rf_json_true(ids, id);
}
