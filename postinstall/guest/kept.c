/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/kept.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/exported_firmware.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/opened.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define INFIX ".before-"

static const char *const causes[] = {[RF_KEPT_FAILOVER] = "failover-",
                                     [RF_KEPT_COPY] = "copy-",
                                     [RF_KEPT_MOVE] = "move-",
                                     [RF_KEPT_REPLACED] = "",
                                     [RF_KEPT_ANY] = ""};

struct rf_kept rf_kept_named(const rf_node_model *model, const char *name, enum rf_kept_cause cause, const char *stamp)
{
    struct rf_kept set = {model, name, ""};
    snprintf(set.stem, sizeof(set.stem), "%s" INFIX "%s%s", name, causes[cause], stamp);
    return set;
}

char *rf_kept_path(const struct rf_kept *set, const char *beside, size_t index)
{
    rf_autofree char *infix = rf_disk_infix(index), *file = rf_format("/%s%s.qcow2", set->stem, infix);
    return rf_path_in_directory_of(file, beside);
}

/* Names have whole seconds, and two sets may fall into one. With `directory` NULL, it looks in the pools. */
static struct rf_kept unused(const rf_node_model *model, const char *name, enum rf_kept_cause cause,
                             const char *directory)
{
    for (time_t when = time(NULL);; when++) {
        rf_autofree char *stamp = rf_time_in_name(when);
        const struct rf_kept set = rf_kept_named(model, name, cause, stamp);
        rf_autofree char *pattern = rf_format("%s.*qcow2", set.stem),
                         *exported = rf_format("%s/%s.qcow2", directory ?: "", set.stem);
        rf_autojson json_t *found = directory ? NULL : rf_pool_files(model->root, pattern);
        if (directory ? !rf_exists(exported) : !json_array_size(found))
            return set;
    }
}

struct rf_kept rf_kept_new(const rf_node_model *model, const char *name, enum rf_kept_cause cause)
{
    return unused(model, name, cause, NULL);
}

void rf_kept_describe(const struct rf_kept *set, const char *boot, time_t dated)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *why = NULL;
    rf_autofree char *disk = rf_kept_path(set, boot, 0);
    if (rf_lineage_export(set->model, set->name, disk, dated, &why) == 0 &&
        rf_exported_firmware_write(runner, set->model, set->name, disk, true, &why) >= 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    fprintf(stderr, "richtfest: warning: %s is kept without its lineage, UEFI variables or TPM state: %s\n", disk,
            text);
}

int rf_kept_describe_as(const struct rf_kept *set, const char *boot, const struct rf_lineage *lineage,
                        const struct rf_firmware *firmware, rf_error **err)
{
    rf_autofree char *disk = rf_kept_path(set, boot, 0), *record = rf_path_beside(disk, RF_LINEAGE_FILE);
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *why = NULL;
    if (rf_exported_firmware_copy(runner, firmware, disk, &why) < 0) { /* a damaged copy must remain replaceable */
        rf_autofree char *text = rf_error_text(why);
        fprintf(stderr, "richtfest: warning: %s is kept without its UEFI variables or TPM state: %s\n", disk, text);
    }
    return rf_lineage_save(lineage, set->name, record, err);
}

json_t *rf_kept_store(const struct rf_kept *set, const struct rf_guest_disks *disks, enum rf_kept_order order,
                      rf_error **err)
{
    rf_autofree char *main_pool = rf_node_path(set->model, RF_POOL_DIR "/");
    rf_autojson json_t *paths = json_array();
    for (size_t n = 0; n < RF_GUEST_DISKS_MAX; n++) {
        const size_t i = order == RF_KEPT_BOOT_LAST ? RF_GUEST_DISKS_MAX - 1 - n : n;
        const char *image = disks->items[i].image;
        if (!image || !rf_exists(image))
            continue;
        rf_autofree char *kept = rf_kept_path(set, order == RF_KEPT_LINKED ? main_pool : image, i);
        if (!rf_same_file(image, kept) &&
            (order == RF_KEPT_LINKED ? rf_image_link : rf_disk_place)(image, kept, err) < 0)
            return NULL;
        json_array_append_new(paths, json_string(kept));
    }
    return order == RF_KEPT_LINKED && rf_directory_flush(main_pool, err) < 0 ? NULL : RF_STEAL(paths);
}

void rf_kept_bring_back(const struct rf_kept *set, const struct rf_guest_disks *disks)
{
    for (size_t i = RF_GUEST_DISKS_MAX; i-- > 0;) {
        rf_autofree char *kept = disks->items[i].image ? rf_kept_path(set, disks->items[i].image, i) : NULL;
        if (kept && rf_exists(kept))
            rf_disk_place(kept, disks->items[i].image, NULL);
    }
}

/* Lists the unrecorded images that have the names of the guest's new disks. */
static int find_strays(const struct rf_node_guest *guest, struct rf_guest_disks *strays, rf_error **err)
{
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *former = NULL;
        if (rf_location_find_stray(guest, i, &strays->items[i].image, &former, err) < 0)
            return -1;
        if (former && !rf_exists(strays->items[i].image))
            fprintf(stderr,
                    "richtfest: warning: %s may have newer data of %s; it is kept until 'richtfest pool prune'\n",
                    former, guest->asked->name);
    }
    return 0;
}

int rf_kept_make_way(const struct rf_node_guest *guest, rf_error **err)
{
    const struct rf_kept set = rf_kept_new(guest->node, guest->asked->name, RF_KEPT_REPLACED);
    rf_autodisks struct rf_guest_disks strays = {0};
    if (find_strays(guest, &strays, err) < 0)
        return -1;
    rf_autojson json_t *kept = rf_kept_store(&set, &strays, RF_KEPT_BOOT_FIRST, err);
    rf_autofree char *list = rf_json_join(kept, ", ");
    if (list)
        fprintf(stderr,
                "richtfest: warning: disks of %s existed already and may have newer data; they are kept as %s\n",
                set.name, list);
    for (size_t i = 0; kept && i < rf_guest_disk_count(guest); i++)
        if (rf_location_assign(guest, i, false, err) < 0)
            return -1;
    return kept ? 0 : -1;
}

json_t *rf_kept_list(const char *root, const char *name, enum rf_kept_cause cause)
{
    rf_autofree char *pattern =
        rf_format("%s" INFIX "%s*.qcow2", name ?: "*", cause == RF_KEPT_REPLACED ? "[0-9]" : causes[cause]);
    return rf_pool_files(root, pattern);
}

json_t *rf_kept_delete(const char *root, const char *name, const char *id, rf_error **err)
{
    rf_autofree char *stem = rf_format("%s.%s", name, id), *pattern = rf_format("%s.*", stem);
    const bool valid = rf_starts_with(strchr(stem, '.'), INFIX) && !strpbrk(stem, "/*?[\\") && !strchr(id, '.');
    rf_autojson json_t *paths = valid ? rf_pool_files(root, pattern) : NULL;
    if (!json_array_size(paths)) {
        rf_fail(err, RF_FAILED,
                "this node keeps no disks '%s' of %s; 'richtfest guest recover %s --dry-run' lists them", id, name,
                name);
        return NULL;
    }
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        struct rf_image_name image;
        if ((rf_image_name_parse(path, &image) ? rf_image_remove : rf_remove_tree)(path, err) < 0)
            return NULL;
    }
    return RF_STEAL(paths);
}

json_t *rf_kept_times(const char *root)
{
    rf_autojson json_t *paths = rf_kept_list(root, NULL, RF_KEPT_ANY);
    json_t *times = json_object();
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        struct stat status;
        if (path && rf_image_stat(path, &status) == 0)
            json_object_set_new(times, path, json_integer(status.st_mtime));
    }
    return times;
}

bool rf_image_name_parse(const char *path, struct rf_image_name *ret_name)
{
    const char *file = basename(path), *rest = strchrnul(file, '.');
    *ret_name = (struct rf_image_name){.kept = rf_starts_with(rest, INFIX)};
    snprintf(ret_name->guest, sizeof(ret_name->guest), "%.*s", (int)(rest - file), file);
    while (ret_name->kept && !rf_starts_with(rest + strlen(INFIX), causes[ret_name->cause]))
        ret_name->cause++;
    rest = ret_name->kept ? strchrnul(rest + 1, '.') : rest;
    snprintf(ret_name->stem, sizeof(ret_name->stem), "%.*s", (int)(rest - file), file);
    for (; ret_name->index < RF_GUEST_DISKS_MAX; ret_name->index++) {
        rf_autofree char *infix = rf_disk_infix(ret_name->index), *end = rf_format("%s.qcow2", infix);
        if (rf_same(rest, end))
            return *ret_name->guest;
    }
    return false;
}

static int rename_part(const char *directory, const char *name, const char *stem, const char *suffix, rf_error **err)
{
    rf_autofree char *from = rf_format("%s/%s%s", directory, name, suffix), *to = rf_format("%s%s", stem, suffix);
    if (rename(from, to) < 0 && errno != ENOENT)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s to %s", from, to);
    return 0;
}

static bool is_replaceable(const struct rf_node_guest *guest, const char *boot_disk)
{
    const struct rf_lineage exported = rf_lineage_of_export(guest, boot_disk), own = rf_lineage_of(guest);
    if (!*exported.id)
        return !rf_exists(boot_disk);
    return strcmp(exported.id, own.id) == 0 && exported.fork.epoch == own.fork.epoch;
}

/* The boot disk and the lineage go last, so that a repeated export still finds the rest. */
int rf_kept_export(const rf_node_model *model, const char *name, const char *directory, size_t disks, rf_error **err)
{
    static const char *const others[] = {".xml", ".firmware", ("." RF_LINEAGE_FILE)};
    rf_autoopened rf_opened *opened = rf_guest_open(model, name);
    rf_autofree char *boot_disk = rf_format("%s/%s.qcow2", directory, name);
    const struct rf_kept set = unused(model, name, RF_KEPT_REPLACED, directory);
    rf_autofree char *stem = rf_format("%s/%s", directory, set.stem);
    rf_autofree char *next = rf_disk_infix(disks), *surplus = rf_format("%s/%s%s.qcow2", directory, name, next);
    if (is_replaceable(opened->guest, boot_disk) && !rf_exists(surplus))
        return 0;
    for (size_t i = RF_GUEST_DISKS_MAX; i-- > 0;) {
        rf_autofree char *infix = rf_disk_infix(i), *suffix = rf_format("%s.qcow2", infix);
        if (rename_part(directory, name, stem, suffix, err) < 0)
            return -1;
    }
    for (size_t i = 0; i < RF_COUNT(others); i++)
        if (rename_part(directory, name, stem, others[i], err) < 0)
            return -1;
    fprintf(stderr, "richtfest: warning: the last export may be of another disk of %s, and is kept as %s.*\n", name,
            stem);
    return 0;
}
