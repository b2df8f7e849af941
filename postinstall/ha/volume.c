/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/volume.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/ha/context.h"
#include "postinstall/model/pool_room.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/* Reading the LUN or the RBD images of a pool hangs while its server is away. */
#define LVM(...) RF_ARGV(__VA_ARGS__, "--config", "devices/filter=[\"r|-iscsi-|\", \"r|/dev/rbd|\"]")
#define PREFIX "ha-"
#define EXTENT (4 * RF_MIB)
#define BYTES_PER_BITMAP_BYTE (32 * RF_KIB)

/* One part as it is found on this node. */
struct part {
    rf_runner *runner;
    char *name;  /* "crm-1a2b3c4d.data" */
    char *group; /* the volume group of the image pool; NULL if the pool is not on LVM */
    uint64_t group_free;
    bool logical;  /* is a logical volume */
    uint64_t size; /* 0: does not exist */
};

static void part_clear(struct part *part)
{
    free(part->name);
    free(part->group);
}
#define autopart RF_CLEANUP(part_clear)

static uint64_t round_up(uint64_t bytes)
{
    return (bytes + EXTENT - 1) / EXTENT * EXTENT;
}

char *rf_volume_name(const char *volume, size_t index)
{
    rf_autofree char *infix = rf_disk_infix(index);
    return rf_format("%s%s", volume, infix);
}

uint64_t rf_volume_size(uint64_t disk, uint64_t memory, uint64_t allocated)
{
    return round_up((allocated > disk ? allocated : disk) + disk / 4 + memory);
}

bool rf_volume_short(uint64_t size, uint64_t disk, uint64_t memory, uint64_t allocated)
{
    return size < (allocated > disk ? allocated : disk) + disk / 8 + memory;
}

static char *file_path(const struct part *part)
{
    return rf_format(RF_HA_VOLUMES_DIR "/%s", part->name);
}

static char *logical_path(const struct part *part)
{
    return rf_format("/dev/%s/" PREFIX "%s", part->group, part->name);
}

static uint64_t number(const json_t *row, const char *key)
{
    return rf_json_string(row, key) ? strtoull(rf_json_string(row, key), NULL, 10) : 0;
}

static void read_rows(struct part *part, const json_t *rows, dev_t pool)
{
    rf_autofree char *name = rf_format(PREFIX "%s", part->name);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *path = rf_json_string(row, "lv_dm_path");
        const bool ours = rf_same(rf_json_string(row, "lv_name"), name);
        struct stat device;
        if (ours) {
            part->logical = true;
            part->size = number(row, "lv_size");
        }
        if (ours || (!part->logical && path && stat(path, &device) == 0 && device.st_rdev == pool)) {
            free(part->group);
            part->group = rf_strdup(rf_json_string(row, "vg_name"));
            part->group_free = number(row, "vg_free");
        }
    }
}

static int find(rf_runner *runner, const char *volume, const char *kind, struct part *ret_part, rf_error **err)
{
    rf_autofree char *text = NULL;
    struct stat pool, file;
    *ret_part = (struct part){.runner = runner, .name = rf_format("%s.%s", volume, kind)};
    if (stat(RF_POOL_DIR, &pool) < 0 || !rf_is_mounted(RF_POOL_DIR))
        return rf_fail(err, RF_FAILED, RF_POOL_DIR " is not mounted");
    if (rf_run_output(runner,
                      LVM("lvs", "--reportformat", "json", "--units", "b", "--nosuffix", "--options",
                          "lv_name,lv_size,lv_dm_path,vg_name,vg_free"),
                      &text, err) < 0)
        return -1;
    rf_autojson json_t *report = json_loads(text, 0, NULL);
    const json_t *rows = json_object_get(json_array_get(json_object_get(report, "report"), 0), "lv");
    if (!rows)
        return rf_fail(err, RF_FAILED, "cannot parse the output of lvs");
    read_rows(ret_part, rows, pool.st_dev);
    rf_autofree char *path = file_path(ret_part);
    if (!ret_part->logical && stat(path, &file) == 0)
        ret_part->size = (uint64_t)file.st_size;
    return 0;
}

/* The loop device of a file, "" if it has none. The caller frees it. */
static char *loop_of(rf_runner *runner, const char *path, rf_error **err)
{
    char *text = NULL;
    if (rf_run_output(runner, RF_ARGV("losetup", "--noheadings", "--output", "NAME", "--associated", path), &text,
                      err) < 0)
        return NULL;
    text[strcspn(text, " \n")] = '\0';
    return text;
}

static int allocate_file(const struct part *part, uint64_t size, rf_error **err)
{
    rf_autofree char *path = file_path(part);
    struct statvfs pool;
    if (statvfs(RF_POOL_DIR, &pool) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot query " RF_POOL_DIR);
    const uint64_t available = (uint64_t)pool.f_bavail * pool.f_frsize, missing = size - part->size;
    if (available < missing + rf_pool_kept_free((uint64_t)pool.f_blocks * pool.f_frsize)) {
        rf_autofree char *needed = rf_size_text(missing), *group = rf_size_text(part->group_free),
                         *files = rf_size_text(available);
        return rf_fail(err, RF_FAILED, "replica %s needs %s, but the volume group has %s free and the image pool %s",
                       part->name, needed, group, files);
    }
    if (rf_make_dirs(RF_HA_VOLUMES_DIR, 0700, err) < 0)
        return -1;
    rf_autofd int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0 || fallocate(file, 0, 0, (off_t)size) < 0 || fsync(file) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot allocate %s", path);
    return 0;
}

static int allocate(struct part *part, uint64_t size, rf_error **err)
{
    rf_autofree char *bytes = rf_format("%" PRIu64 "b", size), *name = rf_format(PREFIX "%s", part->name);
    if (part->size >= size)
        return 0;
    if (part->logical) {
        rf_autofree char *path = logical_path(part);
        return rf_run_argv(part->runner, LVM("lvextend", "--yes", "--size", bytes, path), err);
    }
    if (part->size || !part->group || part->group_free < size)
        return allocate_file(part, size, err);
    part->logical = true;
    return rf_run_argv(part->runner, LVM("lvcreate", "--yes", "--size", bytes, "--name", name, part->group), err);
}

/* The block device; the caller frees it. */
static char *activate(const struct part *part, rf_error **err)
{
    rf_autofree char *path = part->logical ? logical_path(part) : file_path(part);
    if (part->logical)
        return rf_exists(path) || rf_run_argv(part->runner, LVM("lvchange", "--activate", "y", path), err) == 0
                   ? RF_STEAL(path)
                   : NULL;
    rf_autofree char *loop = loop_of(part->runner, path, err);
    if (!loop)
        return NULL;
    if (*loop)
        return rf_run_argv(part->runner, RF_ARGV("losetup", "--set-capacity", loop), err) < 0 ? NULL : RF_STEAL(loop);
    if (rf_run_argv(part->runner, RF_ARGV("losetup", "--find", "--direct-io=on", path), err) < 0)
        return NULL;
    return loop_of(part->runner, path, err);
}

static char *link_path(const char *volume, const char *kind)
{
    return rf_format(RF_VOLUME_LINKS "/%s.%s", volume, kind);
}

static int publish(const struct part *part, rf_error **err)
{
    rf_autofree char *device = activate(part, err), *link = rf_format(RF_VOLUME_LINKS "/%s", part->name);
    if (!device || rf_make_dirs(RF_VOLUME_LINKS, 0700, err) < 0)
        return -1;
    return rf_run_argv(part->runner, RF_ARGV("ln", "--symbolic", "--force", "--no-target-directory", device, link),
                       err);
}

static int delete_part(rf_runner *runner, const char *volume, const char *kind, rf_error **err)
{
    autopart struct part part = {0};
    rf_autofree char *link = link_path(volume, kind);
    if (find(runner, volume, kind, &part, err) < 0 || rf_remove_file(link, err) < 0)
        return -1;
    rf_autofree char *path = part.logical ? logical_path(&part) : file_path(&part);
    if (part.logical)
        return rf_run_argv(runner, LVM("lvremove", "--yes", path), err);
    rf_autofree char *loop = rf_exists(path) ? loop_of(runner, path, err) : rf_strdup("");
    if (!loop || (*loop && rf_run_argv(runner, RF_ARGV("losetup", "--detach", loop), err) < 0))
        return -1;
    return rf_remove_file(path, err);
}

/* Formats under a temporary name, so that existing metadata is never overwritten and never half written. */
static int create_metadata(rf_runner *runner, const char *volume, uint64_t size, rf_error **err)
{
    autopart struct part part = {0};
    if (delete_part(runner, volume, "new", err) < 0 || find(runner, volume, "new", &part, err) < 0 ||
        allocate(&part, size, err) < 0)
        return -1;
    rf_autofree char *device = activate(&part, err);
    if (!device ||
        rf_run_argv(runner, RF_ARGV("drbdmeta", "--force", "-", "v08", device, "flex-external", "create-md"), err) < 0)
        return -1;
    rf_autofree char *from = part.logical ? logical_path(&part) : file_path(&part);
    rf_autofree char *to = rf_format(part.logical ? PREFIX "%s.meta" : RF_HA_VOLUMES_DIR "/%s.meta", volume);
    if (part.logical)
        return rf_run_argv(runner, LVM("lvrename", from, to), err);
    if (rename(from, to) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", from);
    return rf_run_argv(runner, RF_ARGV("sync", "--file-system", to), err);
}

static int ensure_metadata(rf_runner *runner, const char *volume, uint64_t size, rf_error **err)
{
    autopart struct part before = {0}, part = {0};
    if (find(runner, volume, "meta", &before, err) < 0 ||
        (!before.size && create_metadata(runner, volume, size, err) < 0) ||
        find(runner, volume, "meta", &part, err) < 0 || allocate(&part, size, err) < 0)
        return -1;
    return publish(&part, err);
}

static uint64_t published_size(const char *volume, const char *kind)
{
    rf_autofree char *link = link_path(volume, kind);
    rf_autofd int device = open(link, O_RDONLY | O_CLOEXEC);
    const off_t size = device < 0 ? 0 : lseek(device, 0, SEEK_END);
    return size < 0 ? 0 : (uint64_t)size;
}

int rf_volume_ensure(rf_runner *runner, const char *volume, uint64_t size, rf_error **err)
{
    const uint64_t metadata = round_up(size / BYTES_PER_BITMAP_BYTE + RF_MIB);
    autopart struct part data = {0};
    if (published_size(volume, "data") >= size && published_size(volume, "meta") >= metadata)
        return 0;
    if (find(runner, volume, "data", &data, err) < 0 || (!data.size && rf_volume_reset(runner, volume, err) < 0) ||
        allocate(&data, size, err) < 0 || ensure_metadata(runner, volume, metadata, err) < 0)
        return -1;
    return publish(&data, err);
}

int rf_volume_reset(rf_runner *runner, const char *volume, rf_error **err)
{
    return delete_part(runner, volume, "meta", err);
}

bool rf_volume_present(const char *volume)
{
    rf_autofree char *pattern = rf_format("{/dev/*/" PREFIX "," RF_HA_VOLUMES_DIR "/}%s.*", volume);
    RF_CLEANUP(globfree) glob_t found = {0};
    return glob(pattern, GLOB_BRACE, NULL, &found) == 0;
}

int rf_volume_delete(rf_runner *runner, const char *volume, rf_error **err)
{
    for (size_t i = RF_GUEST_DISKS_MAX; i-- > 0;) {
        rf_autofree char *name = rf_volume_name(volume, i);
        if ((!i || rf_volume_present(name)) &&
            (delete_part(runner, name, "meta", err) < 0 || delete_part(runner, name, "new", err) < 0 ||
             delete_part(runner, name, "data", err) < 0))
            return -1;
    }
    return 0;
}
