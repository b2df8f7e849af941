/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/maintain.h"

#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/backup/save.h"

#include <time.h>

enum { CHECK_PARTS = 12, WEEK = 7 * 24 * 3600 };

/* These commands need the repository to themselves, which the lock of a killed backup would prevent. */
static int run_exclusive(struct rf_backup *backup, const char *const *arguments, rf_error **err)
{
    if (rf_backup_open(backup, RF_BACKUP_READ, err) < 0 ||
        rf_restic_run(backup->restic, RF_ARGV("unlock"), NULL, err) < 0)
        return -1;
    return rf_restic_run(backup->restic, arguments, NULL, err);
}

int rf_backup_prune(struct rf_backup *backup, rf_error **err)
{
    const rf_node_model *model = backup->model;
    rf_autofree char *daily = rf_format("--keep-daily=%u", model->profile->backup.keep.daily);
    rf_autofree char *weekly = rf_format("--keep-weekly=%u", model->profile->backup.keep.weekly);
    rf_autofree char *monthly = rf_format("--keep-monthly=%u", model->profile->backup.keep.monthly);
    rf_autofree char *host = rf_backup_node_host(model->profile);
    rf_autoargv struct rf_argv argv = {0};
    /* A backup taken by hand before a change must outlive the next one of the same day. */
    rf_argv_list(&argv, RF_ARGV("forget", "--prune", "--quiet", "--retry-lock=2h", "--tag", RF_RESTIC_TAG,
                                "--group-by=host", "--keep-within=24h", daily, weekly, monthly, "--host", host));
    for (size_t i = 0; i < model->guests_count; i++)
        if (rf_guest_is_local(&model->guests[i]))
            rf_argv_list(&argv, RF_ARGV("--host", model->guests[i].asked->name));
    rf_argv_add(&argv, NULL);
    const int pruned = run_exclusive(backup, argv.words, err);
    json_decref(RF_STEAL(backup->snapshots));
    return pruned;
}

int rf_backup_check(struct rf_backup *backup, bool all, json_t *details, rf_error **err)
{
    rf_autofree char *part =
        all ? rf_strdup("100%") : rf_format("%d/%d", (int)(time(NULL) / WEEK % CHECK_PARTS) + 1, CHECK_PARTS);
    json_object_set_new(details, "part", json_string(part));
    return run_exclusive(backup, RF_ARGV("check", "--quiet", "--retry-lock=2h", "--read-data-subset", part), err);
}
