/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/copy.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/records.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/kept.h"
#include "postinstall/model/newest.h"
#include "postinstall/model/record.h"
#include "postinstall/replication/image.h"
#include "postinstall/replication/record.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/stream.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <uuid/uuid.h>

#define POINT_FILE "point.json"
#define DISK_MAX (2048 * RF_TIB) /* qcow2's limit with 64 KiB clusters */

enum { POINT_MAX = 65536, SECTOR = 512 };

char *rf_copy_directory(const rf_node_model *model, const char *name, enum rf_copy_slot slot)
{
    return rf_node_path(model, RF_COPIES_DIR "/%s%s", name, slot == RF_COPY_NEXT ? ".next" : "");
}

static char *path_in(const rf_node_model *model, const char *name, enum rf_copy_slot slot, const char *file)
{
    rf_autofree char *directory = rf_copy_directory(model, name, slot);
    return rf_format("%s/%s", directory, file);
}

char *rf_copy_disk(const rf_node_model *model, const char *name, enum rf_copy_slot slot, size_t index)
{
    rf_autofree char *file = rf_format("disk%zu.qcow2", index + 1);
    return path_in(model, name, slot, file);
}

char *rf_copy_record(const rf_node_model *model, const char *name, enum rf_copy_slot slot)
{
    return path_in(model, name, slot, "record");
}

size_t rf_point_disks(const json_t *point)
{
    return json_array_size(json_object_get(point, "disks"));
}

uint64_t rf_point_size(const json_t *point, size_t index)
{
    return (uint64_t)json_integer_value(json_array_get(json_object_get(point, "disks"), index));
}

static bool is_uuid(const char *text)
{
    uuid_t parsed;
    return text && uuid_parse(text, parsed) == 0;
}

int rf_point_check(const json_t *point, const char *name, rf_error **err)
{
    const json_int_t format = rf_json_integer(point, "format", 0);
    if (format > RF_COPY_FORMAT)
        return rf_fail(err, RF_FAILED, "the copy of %s has format %lld; upgrade Richtfest on the standby", name,
                       format);
    bool valid = format == RF_COPY_FORMAT && rf_same(rf_json_string(point, "guest"), name) &&
                 is_uuid(rf_json_string(point, "id")) && is_uuid(rf_json_string(point, "lineage")) &&
                 rf_point_disks(point) >= 1 && rf_point_disks(point) <= RF_GUEST_DISKS_MAX;
    for (size_t i = 0; valid && i < rf_point_disks(point); i++) {
        const uint64_t size = rf_point_size(point, i);
        valid = size && size <= DISK_MAX && size % SECTOR == 0;
    }
    return valid ? 0 : rf_fail(err, RF_FAILED, "the description of the copy of %s is invalid", name);
}

json_t *rf_copy_point(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *path = path_in(model, name, RF_COPY_CURRENT, POINT_FILE);
    if (!rf_exists(path)) {
        rf_fail(err, RF_BAD_MACHINE, "this node has no copy of %s; 'richtfest guest recover %s' finds its data", name,
                name);
        return NULL;
    }
    rf_autojson json_t *point = rf_json_load(path, POINT_MAX, err);
    if (!point || rf_point_check(point, name, err) < 0)
        return NULL;
    for (size_t i = 0; i < rf_point_disks(point); i++) {
        rf_autofree char *disk = rf_copy_disk(model, name, RF_COPY_CURRENT, i);
        if (!rf_exists(disk)) {
            rf_fail(err, RF_BAD_MACHINE, "the copy of %s is incomplete: %s is missing", name, disk);
            return NULL;
        }
    }
    return RF_STEAL(point);
}

/* An image with a second name is a guest's disk or has been kept, and outlasts the copy. */
static time_t last_written(const rf_node_model *model, const char *name)
{
    time_t written = 0;
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *path = rf_copy_disk(model, name, RF_COPY_CURRENT, i);
        struct stat status;
        if (stat(path, &status) == 0 && status.st_nlink == 1 && status.st_mtime > written)
            written = status.st_mtime;
    }
    return written;
}

json_t *rf_copy_remains(const rf_node_model *model, const char *name)
{
    const time_t written = last_written(model, name);
    rf_autofree char *path = path_in(model, name, RF_COPY_CURRENT, POINT_FILE);
    rf_autojson json_t *point = rf_json_load(path, POINT_MAX, NULL);
    if (!written)
        return NULL;
    if (rf_point_check(point, name, NULL) == 0 && json_object_set_new(point, "damaged", json_true()) == 0)
        return RF_STEAL(point);
    rf_autofree char *record = path_in(model, name, RF_COPY_CURRENT, "record/state/" RF_LINEAGE_FILE);
    rf_autojson json_t *recorded = rf_json_load(record, POINT_MAX, NULL);
    const char *id = rf_json_string(recorded, "id");
    const struct rf_lineage present = rf_lineage_by_name(model, name);
    return json_pack("{s:s,s:s,s:I,s:b,s:b}", "guest", name, "lineage", id ?: present.id, "time", (json_int_t)written,
                     "damaged", true, "guessed", !id);
}

json_t *rf_copy_held(const rf_node_model *model, const char *name)
{
    return rf_copy_point(model, name, NULL) ?: rf_copy_remains(model, name);
}

int rf_copy_require_intact(const rf_node_model *model, rf_runner *runner, const json_t *point, rf_error **err)
{
    for (size_t i = 0; i < rf_point_disks(point); i++) {
        rf_autofree char *path = rf_copy_disk(model, rf_json_string(point, "guest"), RF_COPY_CURRENT, i);
        if (rf_image_require_intact(runner, path, err) < 0)
            return rf_wrap(err, "the copy %s is damaged", path);
    }
    return 0;
}

/* The modification times of the images, in nanoseconds. */
static json_t *modification_times(const rf_node_model *model, const json_t *point, enum rf_copy_slot slot)
{
    json_t *times = json_array();
    for (size_t i = 0; i < rf_point_disks(point); i++) {
        rf_autofree char *path = rf_copy_disk(model, rf_json_string(point, "guest"), slot, i);
        struct stat status = {0};
        stat(path, &status);
        json_array_append_new(times, json_integer(status.st_mtim.tv_sec * 1000000000LL + status.st_mtim.tv_nsec));
    }
    return times;
}

/* The total size of the files below `path`. Each counts one byte more, so that an empty one is missed too. */
static json_int_t tree_size(const char *path)
{
    struct stat status;
    if (lstat(path, &status) < 0 || !S_ISDIR(status.st_mode))
        return rf_exists(path) ? status.st_size + 1 : 0;
    json_int_t total = 0;
    for (rf_autolisting entry = rf_list_directory(path); rf_listing_next(&entry);) {
        total += entry.name[0] == '.' ? 0 : tree_size(entry.path);
    }
    return total;
}

static json_int_t record_size(const rf_node_model *model, const json_t *point, enum rf_copy_slot slot)
{
    rf_autofree char *record = rf_copy_record(model, rf_json_string(point, "guest"), slot);
    return tree_size(record);
}

static int write_point(const rf_node_model *model, const json_t *point, enum rf_copy_slot slot, rf_error **err)
{
    rf_autojson json_t *stamped = json_deep_copy(point);
    json_object_set_new(stamped, "modified", modification_times(model, point, slot));
    json_object_set_new(stamped, "record_size", json_integer(record_size(model, point, slot)));
    rf_autofree char *text = rf_json_text(stamped),
                     *path = path_in(model, rf_json_string(point, "guest"), slot, POINT_FILE);
    return rf_write_file(path, text, strlen(text), 0600, err);
}

int rf_copy_accept_changes(const rf_node_model *model, const json_t *point, rf_error **err)
{
    return write_point(model, point, RF_COPY_CURRENT, err);
}

bool rf_copy_modified(const rf_node_model *model, const json_t *point)
{
    rf_autojson json_t *now = modification_times(model, point, RF_COPY_CURRENT);
    const json_int_t size = record_size(model, point, RF_COPY_CURRENT);
    return (json_object_get(point, "modified") && !json_equal(now, json_object_get(point, "modified"))) ||
           rf_json_integer(point, "record_size", size) != size;
}

/* A move writes to the copy that it adopts. */
bool rf_copy_unusable(const rf_node_model *model, const char *name, const json_t *point)
{
    rf_autofree char *definition = path_in(model, name, RF_COPY_CURRENT, "record/" RF_RECORD_DOMAIN);
    const json_t *move = rf_cluster_entry(model->cluster, name).move;
    return !point || ((rf_copy_modified(model, point) || !rf_exists(definition)) &&
                      !rf_copy_transferring(model, name) && !rf_same(rf_json_string(move, "kind"), "increment"));
}

int rf_copy_begin(const rf_node_model *model, const char *name, size_t disks, rf_error **err)
{
    rf_autofree char *next = rf_copy_directory(model, name, RF_COPY_NEXT);
    rf_autojson json_t *kept = json_object();
    if (rf_make_dirs(next, 0700, err) < 0)
        return -1;
    for (size_t i = 0; i < disks; i++) {
        rf_autofree char *disk = rf_copy_disk(model, name, RF_COPY_NEXT, i);
        json_object_set_new(kept, disk, json_true());
    }
    for (rf_autolisting entry = rf_list_directory(next); rf_listing_next(&entry);) {
        if (entry.name[0] != '.' && !json_object_get(kept, entry.path) && rf_remove_tree(entry.path, err) < 0)
            return -1;
    }
    return 0;
}

int rf_copy_switch(const rf_node_model *model, const json_t *point, rf_error **err)
{
    const char *name = rf_json_string(point, "guest");
    rf_autofree char *next = rf_copy_directory(model, name, RF_COPY_NEXT);
    rf_autofree char *current = rf_copy_directory(model, name, RF_COPY_CURRENT);
    rf_autofree char *all = rf_node_path(model, RF_COPIES_DIR);
    for (size_t i = 0; i < rf_point_disks(point); i++) {
        rf_autofree char *disk = rf_copy_disk(model, name, RF_COPY_NEXT, i);
        if (rf_disk_flush(disk, err) < 0)
            return -1;
    }
    if (write_point(model, point, RF_COPY_NEXT, err) < 0)
        return -1;
    if (renameat2(AT_FDCWD, next, AT_FDCWD, current, rf_exists(current) ? RENAME_EXCHANGE : RENAME_NOREPLACE) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s to %s", next, current);
    return rf_directory_flush(all, err) < 0 ? -1 : rf_remove_tree(next, err);
}

struct rf_fork rf_copy_fork_for(const json_t *point, struct rf_lineage lineage)
{
    const bool other =
        rf_json_true(point, "guessed") || (*lineage.id && !rf_same(rf_json_string(point, "lineage"), lineage.id));
    return other ? (struct rf_fork){.epoch = LONG_MAX, .term = LONG_MAX} : lineage.fork;
}

struct rf_guest_disks rf_copy_disks(const rf_node_model *model, const char *name)
{
    struct rf_guest_disks disks = {0};
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
        disks.items[i].image = rf_copy_disk(model, name, RF_COPY_CURRENT, i);
    return disks;
}

int rf_copy_retire(const rf_node_model *model, struct rf_step_env *env, const char *name, struct rf_lineage present,
                   rf_error **err)
{
    rf_autojson json_t *point = rf_copy_held(model, name);
    const struct rf_version version = rf_version_of(point);
    if (!point || !rf_version_left_behind(version, rf_copy_fork_for(point, present)))
        return 0;
    rf_autofree char *when = rf_time_in_name(version.time), *pool = rf_node_path(model, RF_POOL_DIR "/");
    rf_autofree char *record = rf_copy_record(model, name, RF_COPY_CURRENT);
    const struct rf_kept set = rf_kept_named(model, name, RF_KEPT_COPY, when);
    rf_autodisks struct rf_guest_disks disks = rf_copy_disks(model, name);
    rf_autofirmware struct rf_firmware firmware = rf_records_stored_firmware(record);
    struct rf_lineage lineage = rf_lineage_named(rf_json_string(point, "lineage"));
    lineage.fork = rf_fork_of(point);
    lineage.exported = version.time;
    rf_autojson json_t *kept = rf_kept_describe_as(&set, pool, &lineage, &firmware, err) < 0
                                   ? NULL
                                   : rf_kept_store(&set, &disks, RF_KEPT_LINKED, err);
    for (size_t i = 0; i < json_array_size(kept); i++)
        rf_step_note(env, "the copy of %s has writes that the guest lacks, and is kept as %s", name,
                     json_string_value(json_array_get(kept, i)));
    return kept ? 1 : -1;
}

int rf_copy_remove(const rf_node_model *model, const char *name, enum rf_copy_slot slot, rf_error **err)
{
    rf_autofree char *directory = rf_copy_directory(model, name, slot), *point = path_in(model, name, slot, POINT_FILE);
    return rf_remove_file(point, err) < 0 ? -1 : rf_remove_tree(directory, err); /* the rest is no copy any more */
}

int rf_copy_drop(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_copy_lock(model, name, RF_COPY_POINT, true, &lock, err) < 0)
        return -1;
    return rf_copy_remove(model, name, RF_COPY_CURRENT, err);
}

json_t *rf_copy_names_in(const rf_node_model *model, const char *directory)
{
    json_t *names = json_object();
    rf_autofree char *path = rf_node_path(model, "%s", directory);
    for (rf_autolisting entry = rf_list_directory(path); rf_listing_next(&entry);)
        if (entry.name[0] != '.')
            json_object_setn_new(names, entry.name, strcspn(entry.name, "."), json_true());
    return names;
}

json_t *rf_copy_points(const rf_node_model *model)
{
    rf_autojson json_t *names = rf_copy_names_in(model, RF_COPIES_DIR);
    json_t *points = json_object(), *value;
    const char *name;
    json_object_foreach(names, name, value)
    {
        json_object_set_new(points, name, rf_copy_held(model, name));
    }
    return points;
}

int rf_copy_lock(const rf_node_model *model, const char *name, enum rf_copy_lock lock, bool wait,
                 struct rf_lock *ret_lock, rf_error **err)
{
    const struct rf_record record =
        rf_record(model->root, lock == RF_COPY_POINT ? RF_LOCK_POINT : RF_LOCK_TRANSFER, name);
    if (!wait)
        return rf_record_try_lock(record, "replication", ret_lock, err);
    return rf_record_lock(record, "replication", ret_lock, err) < 0 ? -1 : 1;
}

bool rf_copy_transferring(const rf_node_model *model, const char *name)
{
    rf_autofree char *path = rf_record_path(rf_record(model->root, RF_LOCK_TRANSFER, name));
    rf_autofd int lock = open(path, O_RDONLY | O_CLOEXEC);
    return lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) < 0;
}
