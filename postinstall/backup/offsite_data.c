/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/offsite_data.h"

#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/backup/integrity.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/maintain.h"
#include "postinstall/backup/series.h"
#include "postinstall/backup/survey.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define REMEDY "see " RF_DOCS "/how-to/backup.md#repair-the-copy"

enum { DAY = 24 * 3600 };

int rf_offsite_data_pruned(const rf_node_model *model, const rf_restic *copy, rf_error **err)
{
    return rf_integrity_pruned(model, copy, RF_REC_COPY_FILES, err);
}

static int run_on(const rf_restic *copy, const char *const *command, const json_t *snapshots, rf_error **err)
{
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, command);
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        rf_argv_add(&argv, rf_json_string(json_array_get(snapshots, i), "id"));
    rf_argv_add(&argv, NULL);
    return json_array_size(snapshots) ? rf_restic_run(copy, argv.words, NULL, err) : 0;
}

/* restic skips a snapshot that the target has, unless a filter hides it there; the filter does not apply to the ids of
 * the source. This writes every snapshot a second time, but removes nothing before its data is back. */
static int copy_again(const struct rf_backup *backup, const rf_restic *copy, rf_error **err)
{
    rf_autojson json_t *copied = rf_restic_snapshots(copy, false, err), *common = json_array();
    if (!copied)
        return -1;
    for (size_t i = 0; i < json_array_size(backup->snapshots); i++) {
        json_t *snapshot = json_array_get(backup->snapshots, i);
        if (rf_snapshot_find(copied, rf_json_string(snapshot, "original") ?: rf_json_string(snapshot, "id")))
            json_array_append(common, snapshot);
    }
    return run_on(copy, RF_ARGV("copy", "--quiet", "--no-lock", RF_RESTIC_WAIT, "--tag=richtfest-none"), common, err);
}

/* The lowest id stays, so that members that repair at the same time agree. */
static bool is_duplicate(const json_t *snapshots, json_t *snapshot)
{
    rf_autojson json_t *twin = json_copy(snapshot);
    for (size_t i = 0; json_object_get(snapshot, "original") && i < json_array_size(snapshots); i++) {
        const json_t *other = json_array_get(snapshots, i);
        json_object_set(twin, "id", json_object_get(other, "id"));
        if (json_equal(twin, other) && strcmp(rf_json_string(other, "id"), rf_json_string(snapshot, "id")) < 0)
            return true;
    }
    return false;
}

static int forget_duplicates(const rf_restic *copy, rf_error **err)
{
    rf_autojson json_t *snapshots = rf_restic_snapshots(copy, false, err), *duplicates = json_array();
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (is_duplicate(snapshots, json_array_get(snapshots, i)))
            json_array_append(duplicates, json_array_get(snapshots, i));
    return snapshots ? run_on(copy, RF_ARGV("forget", "--quiet", RF_RESTIC_WAIT), duplicates, err) : -1;
}

/* An append-only server refuses to replace the index. The rest of the repair works once its admin has done that. */
static enum rf_integrity repair(const struct rf_backup *backup, const rf_restic *copy, rf_error **err)
{
    const bool must_delete = backup->model->profile->backup.copy.prune == RF_PRUNE_NODE;
    rf_step_note(backup->env, "the off-site copy lacks data; copying it again from the first repository");
    const bool deletes =
        rf_restic_run(copy, RF_ARGV("repair", "index", "--quiet", RF_RESTIC_WAIT), NULL, must_delete ? err : NULL) == 0;
    if ((must_delete && !deletes) || copy_again(backup, copy, err) < 0 || (deletes && forget_duplicates(copy, err) < 0))
        return RF_INTEGRITY_UNKNOWN;
    return rf_integrity_check_structure(copy, err);
}

/* A repair that has not helped is repeated only after files have gone, because each one adds snapshots. */
int rf_offsite_data_verify(const struct rf_backup *backup, const rf_restic *copy, json_t *findings, bool suspect,
                           rf_error **err)
{
    const rf_node_model *model = backup->model;
    rf_autojson json_t *files = rf_integrity_files(copy, err);
    if (!files)
        return -1;
    const bool vanished = rf_integrity_vanished(model, RF_REC_COPY_FILES, files);
    enum rf_integrity verdict = vanished || suspect || json_object_get(findings, "damaged")
                                    ? rf_integrity_check_structure(copy, err)
                                    : RF_INTEGRITY_SOUND;
    if (verdict == RF_INTEGRITY_DAMAGED && (vanished || !json_object_get(findings, "repair_tried"))) {
        json_object_set_new(findings, "damaged", json_true());
        json_object_del(findings, "repair_tried");
        if (rf_survey_copy_save(model, findings, err) < 0 ||
            (verdict = repair(backup, copy, err)) == RF_INTEGRITY_UNKNOWN)
            return rf_wrap(err, "cannot repair the off-site copy");
        json_object_set_new(findings, "repair_tried", json_true());
        json_decref(files);
        files = rf_integrity_files(copy, err);
    }
    if (verdict == RF_INTEGRITY_UNKNOWN || !files)
        return -1;
    if (verdict == RF_INTEGRITY_SOUND)
        json_object_del(findings, "repair_tried");
    if (verdict == RF_INTEGRITY_SOUND && !json_object_get(findings, "part"))
        json_object_del(findings, "damaged");
    if (rf_survey_copy_save(model, findings, err) < 0 || rf_integrity_record(model, RF_REC_COPY_FILES, files, err) < 0)
        return -1;
    if (verdict == RF_INTEGRITY_SOUND)
        return 0;
    return rf_fail(err, RF_FAILED, "%s lacks data that this node cannot replace; " REMEDY,
                   model->profile->backup.copy.repository);
}

static int report_damage(const rf_node_model *model, const char *part, rf_error **err)
{
    return rf_fail(err, RF_FAILED, "%s has damaged packs in data subset %s; " REMEDY,
                   model->profile->backup.copy.repository, part);
}

int rf_offsite_data_read(const rf_node_model *model, const rf_restic *copy, json_t *findings, bool by_hand,
                         rf_error **err)
{
    const char *failed = rf_json_string(findings, "part");
    rf_autofree char *part = failed ? rf_strdup(failed) : rf_backup_check_part();
    if (failed && !by_hand && llabs(time(NULL) - rf_json_integer(findings, "read", 0)) < DAY)
        return report_damage(model, part, err);
    rf_restic_unlock(copy);
    const enum rf_integrity verdict =
        rf_integrity_check(copy, RF_ARGV("check", "--quiet", RF_RESTIC_WAIT, "--read-data-subset", part), err);
    if (verdict == RF_INTEGRITY_UNKNOWN)
        return -1;
    json_object_del(findings, "part");
    json_object_del(findings, "damaged");
    if (verdict == RF_INTEGRITY_DAMAGED)
        json_object_update_new(
            findings, json_pack("{s:s,s:b,s:I}", "part", part, "damaged", true, "read", (json_int_t)time(NULL)));
    if (rf_survey_copy_save(model, findings, err) < 0)
        return -1;
    return verdict == RF_INTEGRITY_SOUND ? 0 : report_damage(model, part, err);
}
