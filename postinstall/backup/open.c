/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/open.h"

#include "base/core/units.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/survey.h"

enum { FRESH_SECONDS = 60 };

int rf_backup_open(struct rf_backup *backup, enum rf_backup_access access, rf_error **err)
{
    const rf_node_model *model = backup->model;
    if (backup->offsite || (backup->snapshots && access <= backup->access && rf_now() - backup->listed < FRESH_SECONDS))
        return 0;
    json_decref(RF_STEAL(backup->snapshots));
    if (rf_backup_configured(model, err) < 0 || (access == RF_BACKUP_WRITE && rf_backup_writable(model, err) < 0) ||
        (access != RF_BACKUP_READ && rf_backup_keys_ensure(backup->env->runner, model, err) < 0) ||
        rf_backup_prepare(backup, err) < 0)
        return -1;
    backup->snapshots = rf_survey_take(backup, access, err);
    backup->access = access;
    backup->listed = rf_now();
    if (!backup->snapshots)
        return -1;
    rf_backup_keys_opened(model->root, model->profile);
    return 0;
}

int rf_backup_reopen(struct rf_backup *backup, rf_error **err)
{
    json_decref(RF_STEAL(backup->snapshots));
    return rf_backup_open(backup, RF_BACKUP_READ, err);
}
