/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/missed.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/survey.h"
#include "postinstall/model/newest.h"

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
    rf_autorestic rf_restic *copy = rf_offsite_open(backup, &why);
    rf_autojson json_t *copied = copy ? rf_restic_snapshots(copy, false, &why) : NULL;
    rf_autofree char *cause = rf_error_text(why);
    if (!copied) {
        rf_step_note(backup->env, "cannot look for a newer backup in the off-site copy: %s", cause);
        return 0;
    }
    const struct rf_series series = rf_series_of(backup->model, guest);
    return refuse_newer(guest->asked->name, chosen, rf_series_newest(&series, copied, limit),
                        "is only in the off-site copy (see docs/how-to/backup.md#keep-an-off-site-copy)", err);
}

int rf_missed_refuse(const struct rf_backup *backup, const struct rf_node_guest *guest, const char *at,
                     const json_t *chosen, rf_error **err)
{
    const time_t limit = rf_series_limit(at);
    rf_autofree char *job = rf_job_id((struct rf_job){RF_JOB_BACKUP, guest});
    rf_autojson json_t *findings = rf_survey_findings(backup->model);
    const json_t *vanished = json_object_get(json_object_get(findings, "lost"), job);
    if (limit >= 0 && backup->model->profile->backup.copy.repository &&
        check_copy(backup, guest, limit, chosen, err) < 0)
        return -1;
    if (limit && rf_version_of(vanished).time > limit)
        return 0;
    return refuse_newer(guest->asked->name, chosen, vanished, "has vanished from the repository", err);
}
