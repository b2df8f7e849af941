/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/partial.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/keys.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define LEGACY_RECORD ".resume"

enum { KEPT_SECONDS = 3 * 24 * 3600 };

static char *path_of(const rf_node_model *model, const char *name, size_t index, const char *suffix)
{
    rf_autofree char *work = rf_backup_work_directory(model), *infix = rf_disk_infix(index);
    return rf_format("%s/%s%s%s", work, name, infix, suffix);
}

static char *image_of(const rf_node_model *model, const char *name, size_t index)
{
    rf_autojson json_t *record = rf_operation_load(model->root, name);
    rf_autofree char *pool = rf_strdup(json_string_value(json_array_get(json_object_get(record, "pools"), index)))
                                 ?: rf_location_of(model->root, name, index);
    rf_autofree char *hidden = rf_image_hidden_path(model->root, name, index, ".partial"),
                     *image = rf_pool_image(model->root, pool, name, index);
    return rf_same(pool, RF_MAIN_POOL) ? path_of(model, name, index, ".partial")
                                       : rf_path_in_directory_of(hidden, image);
}

char *rf_partial_image(const struct rf_node_guest *guest, size_t index)
{
    return image_of(guest->node, guest->asked->name, index);
}

int rf_partial_record(const struct rf_node_guest *guest, const char *snapshot, size_t next, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *legacy = path_of(guest->node, name, 0, LEGACY_RECORD);
    rf_autojson json_t *record = rf_operation_load(guest->node->root, name) ?: rf_operation_new(RF_OP_RESTORE, NULL);
    json_object_update_new(record, json_pack("{s:s,s:I}", "snapshot", snapshot, "next", (json_int_t)next));
    return rf_operation_save(guest->node, name, record, err) < 0 ? -1 : rf_remove_file(legacy, err);
}

json_t *rf_partial_legacy(const struct rf_node_guest *guest)
{
    rf_autofree char *path = path_of(guest->node, guest->asked->name, 0, LEGACY_RECORD), *line = rf_read_line(path);
    const char *blank = line ? strchr(line, ' ') : NULL;
    return blank ? json_pack("{s:s%,s:I}", "snapshot", line, (size_t)(blank - line), "next", strtoll(blank, NULL, 10))
                 : NULL;
}

size_t rf_partial_next(const struct rf_node_guest *guest, const char *snapshot, size_t disks)
{
    rf_autojson json_t *record = rf_operation_load(guest->node->root, guest->asked->name);
    while (disks--) {
        rf_autofree char *image = rf_partial_image(guest, disks);
        if (!rf_exists(image) && !json_is_string(json_array_get(json_object_get(record, "adopt"), disks)))
            return 0;
    }
    return rf_json_is(record, "snapshot", snapshot) ? (size_t)rf_json_integer(record, "next", 0) : 0;
}

static int remove_all(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *record = path_of(model, name, 0, LEGACY_RECORD);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *path = image_of(model, name, i), *in_main = path_of(model, name, i, ".partial");
        if (rf_image_remove(path, err) < 0 || rf_remove_file(in_main, err) < 0)
            return -1;
    }
    return rf_remove_file(record, err);
}

int rf_partial_remove(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autojson json_t *record = rf_operation_load(guest->node->root, name);
    if (json_object_del(record, "next") == 0 && rf_operation_save(guest->node, name, record, err) < 0)
        return -1;
    return remove_all(guest->node, name, err);
}

char *rf_partial_failure_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, RF_BACKUP_STATE "/%s.restore-failed", name);
}

int rf_partial_abandon(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *failure = rf_partial_failure_path(model, name);
    if (remove_all(model, name, err) < 0 || rf_remove_file(failure, err) < 0)
        return -1;
    return rf_operation_save(model, name, NULL, err);
}

void rf_partial_expire(const rf_node_model *model)
{
    rf_autofree char *work = rf_backup_work_directory(model);
    rf_autodir DIR *entries = opendir(work);
    struct stat status;
    for (const struct dirent *entry; entries && (entry = readdir(entries));) {
        rf_autofree char *name = rf_format("%.*s", (int)strcspn(entry->d_name, "."), entry->d_name);
        rf_autojson json_t *record = rf_operation_load(model->root, name);
        rf_autolock struct rf_lock held = {0};
        if (strcmp(entry->d_name + strlen(name), LEGACY_RECORD) == 0 &&
            fstatat(dirfd(entries), entry->d_name, &status, 0) == 0 && time(NULL) - status.st_mtime > KEPT_SECONDS &&
            rf_guest_claim_try(model, name, RF_OP_ABANDON, &held, NULL) > 0 && !record)
            remove_all(model, name, NULL);
    }
}
