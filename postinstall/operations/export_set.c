/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/export_set.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/guest/exported_firmware.h"
#include "postinstall/guest/kept.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/image.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PENDING "pending"

static char *gathering_path(const char *directory, const char *name)
{
    return rf_format("%s/.%s." PENDING ".new", directory, name);
}

static int move(const char *from, const char *to, rf_error **err)
{
    return rename(from, to) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s to %s", from, to) : 0;
}

static int move_out(const char *pending, const char *directory, const char *entry, rf_error **err)
{
    rf_autofree char *from = rf_format("%s/%s", pending, entry), *to = rf_format("%s/%s", directory, entry);
    struct stat status;
    const bool is_directory = lstat(from, &status) == 0 && S_ISDIR(status.st_mode);
    return is_directory && rf_remove_tree(to, err) < 0 ? -1 : move(from, to, err);
}

static int empty_pending(const char *directory, const char *name, rf_error **err)
{
    rf_autofree char *pending = rf_format("%s/%s." PENDING, directory, name), *prefix = rf_format("%s.", name);
    rf_autodir DIR *entries = opendir(pending);
    if (!entries)
        return errno == ENOENT ? 0 : rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", pending);
    for (const struct dirent *entry; (entry = readdir(entries));)
        if (rf_starts_with(entry->d_name, prefix) && move_out(pending, directory, entry->d_name, err) < 0)
            return -1;
    if (rf_directory_flush(directory, err) < 0)
        return -1;
    return rmdir(pending) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s", pending) : 0;
}

/* Compares files, not names, because of links and bind mounts. */
static bool is_within(const char *directory, const char *ancestor)
{
    rf_autofree char *path = realpath(directory, NULL);
    for (char *end = path ? strchr(path, '\0') : NULL; end && end > path; end = strrchr(path, '/')) {
        *end = '\0';
        if (rf_same_file(path, ancestor))
            return true;
    }
    return false;
}

/* A second mount of a pool's share has other inode numbers, and the pool may be another node's. */
static bool has_pool_disks(const rf_node_model *model, const char *directory)
{
    rf_autofree char *token = rf_format("%s/../" RF_POOL_TOKEN_NAME, directory);
    rf_autofree char *images = rf_format("%s/../" RF_POOL_IMAGES, directory);
    rf_autojson json_t *pools = rf_pool_files(model->root, ".");
    for (size_t i = 0; i < json_array_size(pools); i++)
        if (rf_same_file(directory, json_string_value(json_array_get(pools, i))))
            return true;
    return rf_exists(token) && rf_same_file(directory, images);
}

int rf_export_set_check_directory(const rf_node_model *model, const char *directory, rf_error **err)
{
    static const char *const images[] = {RF_POOL_DIR, RF_BASE_IMAGES, RF_FETCHED_DIR, RF_ARTEFACTS_HAND};
    static const char *const managed[] = {RF_COPIES_DIR, RF_BACKUP_WORK_DIR, RF_HA_VOLUMES_DIR};
    for (size_t i = 0; i < RF_COUNT(images); i++) {
        rf_autofree char *path = rf_node_path(model, "%s", images[i]);
        if (rf_same_file(directory, path))
            return rf_fail(err, RF_FAILED,
                           "%s contains the guests' disks and base images; choose another directory (a new "
                           "subdirectory of %s is allowed)",
                           directory, RF_POOL_DIR);
    }
    if (has_pool_disks(model, directory))
        return rf_fail(err, RF_FAILED, "%s contains a pool's disks; choose another directory", directory);
    for (size_t i = 0; i < RF_COUNT(managed); i++) {
        rf_autofree char *path = rf_node_path(model, "%s", managed[i]);
        if (is_within(directory, path))
            return rf_fail(err, RF_FAILED, "the node removes files in %s automatically; choose another directory",
                           managed[i]);
    }
    return 0;
}

int rf_export_set_recover(const char *directory, const char *name, rf_error **err)
{
    rf_autofree char *gathering = gathering_path(directory, name);
    return rf_remove_tree(gathering, err) < 0 ? -1 : empty_pending(directory, name, err);
}

static int gather(rf_runner *runner, const rf_node_model *model, const struct rf_export_set *set, const char *gathering,
                  rf_error **err)
{
    rf_autofree char *boot_disk = rf_format("%s/%s.qcow2", gathering, set->name);
    rf_autofree char *definition = rf_path_beside(boot_disk, "xml");
    if (rf_make_dirs(gathering, 0700, err) < 0)
        return -1;
    for (size_t i = 0; i < set->count; i++) {
        rf_autofree char *infix = rf_disk_infix(i), *path = rf_format("%s/%s%s.qcow2", gathering, set->name, infix);
        if (move(set->disks[i], path, err) < 0)
            return -1;
    }
    if (rf_lineage_export(model, set->name, boot_disk, set->taken, err) < 0 ||
        rf_write_file(definition, set->definition, strlen(set->definition), 0600, err) < 0)
        return -1;
    const int tpm_omitted = rf_exported_firmware_write(runner, model, set->name, boot_disk, set->with_tpm, err);
    return tpm_omitted < 0 || rf_directory_flush(gathering, err) < 0 ? -1 : tpm_omitted;
}

/* The last export's lineage and firmware state must go even if this one has none. */
static int commit(const struct rf_export_set *set, const char *gathering, rf_error **err)
{
    rf_autofree char *pending = rf_format("%s/%s." PENDING, set->directory, set->name);
    rf_autofree char *lineage = rf_path_beside(pending, RF_LINEAGE_FILE),
                     *firmware = rf_path_beside(pending, "firmware");
    if (move(gathering, pending, err) < 0 || rf_directory_flush(set->directory, err) < 0 ||
        rf_remove_file(lineage, err) < 0 || rf_remove_tree(firmware, err) < 0)
        return -1;
    return empty_pending(set->directory, set->name, err);
}

int rf_export_set_publish(rf_runner *runner, const rf_node_model *model, const struct rf_export_set *set,
                          rf_error **err)
{
    rf_autofree char *gathering = gathering_path(set->directory, set->name);
    const int tpm_omitted = gather(runner, model, set, gathering, err);
    if (tpm_omitted >= 0 && rf_kept_export(model, set->name, set->directory, set->count, err) == 0 &&
        commit(set, gathering, err) == 0)
        return tpm_omitted;
    rf_remove_tree(gathering, NULL);
    return -1;
}

int rf_export_set_refuse_mixed(const char *disk, rf_error **err)
{
    rf_autofree char *pending = rf_path_beside(disk, PENDING);
    if (!rf_exists(pending))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "the last export was interrupted, so these disks may be from different times; move the files in %s "
                   "up one level, replacing those there, and remove that directory",
                   pending);
}
