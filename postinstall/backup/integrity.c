/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/integrity.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/model/record.h"

#include <string.h>

enum { NAME_DIGITS = 12 };

json_t *rf_integrity_files(const rf_restic *restic, rf_error **err)
{
    static const char *const kinds[] = {"index", "packs"};
    rf_autojson json_t *files = json_object();
    for (size_t i = 0; i < RF_COUNT(kinds); i++) {
        rf_autofree char *text = NULL;
        if (rf_restic_run(restic, RF_ARGV("list", "--quiet", "--no-lock", kinds[i]), &text, err) < 0)
            return NULL;
        for (char *rest = text, *name; (name = strsep(&rest, "\n"));)
            if (strlen(name) > NAME_DIGITS) {
                name[NAME_DIGITS] = '\0';
                json_object_set_new(files, name, json_integer(1));
            }
    }
    return RF_STEAL(files);
}

int rf_integrity_record(const rf_node_model *model, enum rf_record_kind record, const json_t *files, rf_error **err)
{
    return rf_record_save(rf_record(model->root, record, NULL), files, err);
}

bool rf_integrity_vanished(const rf_node_model *model, enum rf_record_kind record, const json_t *files)
{
    rf_autojson json_t *before = rf_record_load(rf_record(model->root, record, NULL));
    const char *name;
    json_t *value;
    json_object_foreach(before, name, value)
    {
        if (!json_object_get(files, name))
            return true;
    }
    return !json_is_object(before);
}

enum rf_integrity rf_integrity_check(const rf_restic *restic, const char *const *arguments, rf_error **err)
{
    rf_autochild struct rf_child child = {0};
    if (rf_restic_start(restic, arguments, NULL, false, &child, err) < 0)
        return RF_INTEGRITY_UNKNOWN;
    rf_child_wait(&child, -1);
    rf_autofree char *log = rf_child_text(child.log);
    if (child.status && strstr(log, "repository contains errors"))
        return RF_INTEGRITY_DAMAGED;
    return rf_restic_finish(restic, &child, err) < 0 ? RF_INTEGRITY_UNKNOWN : RF_INTEGRITY_SOUND;
}

/* The lock would wait for other members' jobs. Only a prune that runs meanwhile can fake damage without it.
 * The node's cache is not used, because it would hide corrupt index and snapshot files. */
enum rf_integrity rf_integrity_check_structure(const rf_restic *restic, rf_error **err)
{
    const enum rf_integrity unlocked = rf_integrity_check(restic, RF_ARGV("check", "--quiet", "--no-lock"), err);
    if (unlocked != RF_INTEGRITY_DAMAGED)
        return unlocked;
    rf_restic_unlock(restic);
    return rf_integrity_check(restic, RF_ARGV("check", "--quiet", RF_RESTIC_WAIT), err);
}

int rf_integrity_pruned(const rf_node_model *model, const rf_restic *restic, enum rf_record_kind record, rf_error **err)
{
    rf_autojson json_t *files = rf_integrity_files(restic, err);
    return files ? rf_integrity_record(model, record, files, err) : -1;
}
