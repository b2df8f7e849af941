/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/partial.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define RECORD ".resume"

enum { KEPT_SECONDS = 3 * 24 * 3600 };

static char *path_of(const rf_node_model *model, const char *name, size_t index, const char *suffix)
{
    rf_autofree char *work = rf_backup_work_directory(model), *infix = rf_disk_infix(index);
    return rf_format("%s/%s%s%s", work, name, infix, suffix);
}

static char *record_of(const struct rf_node_guest *guest)
{
    return path_of(guest->node, guest->asked->name, 0, RECORD);
}

char *rf_partial_image(const struct rf_node_guest *guest, size_t index)
{
    return path_of(guest->node, guest->asked->name, index, ".partial");
}

int rf_partial_record(const struct rf_node_guest *guest, const char *snapshot, size_t next, rf_error **err)
{
    rf_autofree char *path = record_of(guest), *text = rf_format("%s %zu\n", snapshot, next);
    return rf_write_file(path, text, strlen(text), 0600, err);
}

size_t rf_partial_next(const struct rf_node_guest *guest, const char *snapshot, size_t disks)
{
    rf_autofree char *path = record_of(guest), *line = rf_read_line(path);
    while (disks--) {
        rf_autofree char *image = rf_partial_image(guest, disks);
        if (!rf_exists(image))
            return 0;
    }
    return line && strncmp(line, snapshot, strlen(snapshot)) == 0 ? strtoull(line + strlen(snapshot), NULL, 10) : 0;
}

static int remove_all(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *record = path_of(model, name, 0, RECORD);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *path = path_of(model, name, i, ".partial");
        if (rf_remove_file(path, err) < 0)
            return -1;
    }
    return rf_remove_file(record, err);
}

int rf_partial_remove(const struct rf_node_guest *guest, rf_error **err)
{
    return remove_all(guest->node, guest->asked->name, err);
}

int rf_partial_remove_unrecorded(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *record = record_of(guest);
    return rf_exists(record) ? 0 : rf_partial_remove(guest, err);
}

void rf_partial_expire(const rf_node_model *model)
{
    rf_autofree char *work = rf_backup_work_directory(model);
    rf_autodir DIR *entries = opendir(work);
    struct stat status;
    for (const struct dirent *entry; entries && (entry = readdir(entries));) {
        rf_autofree char *name = rf_format("%.*s", (int)strcspn(entry->d_name, "."), entry->d_name);
        rf_autolock struct rf_lock held = {0};
        if (strcmp(entry->d_name + strlen(name), RECORD) == 0 &&
            fstatat(dirfd(entries), entry->d_name, &status, 0) == 0 && time(NULL) - status.st_mtime > KEPT_SECONDS &&
            rf_backup_lock(model, name, false, &held, NULL) > 0)
            remove_all(model, name, NULL);
    }
}
