/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/image.h"

#include "base/core/file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>

/* Tables, refcounts and bitmaps take far less than this. */
enum { TABLES_PART = 128, TABLES_MEBIBYTES = 64 };
/* A thin volume's size costs nothing, and leaves space for snapshots that virsh or Cockpit take. */
enum { THIN_FACTOR = 4 };
enum { NAME_CHARACTERS = 32 };

bool rf_image_on_volume(const char *path)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    return rf_pool_ops_of(pool)->volumes != NULL;
}

bool rf_image_reachable(const char *path)
{
    return !rf_pool_may_hang(path) && rf_exists(path);
}

bool rf_image_clones(const char *path)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    return rf_pool_ops_of(pool)->clones;
}

static uint64_t least_mebibytes(uint64_t bound)
{
    return (bound + bound / TABLES_PART) / RF_MIB + TABLES_MEBIBYTES;
}

static uint64_t volume_mebibytes(const json_t *pool, uint64_t bound)
{
    return least_mebibytes(bound) * (rf_pool_ops_of(pool)->volumes->thick ? 1 : THIN_FACTOR);
}

static char *device_of(const json_t *pool, const char *volume)
{
    rf_autofree char *directory = rf_pool_ops_of(pool)->volumes->directory(pool);
    return rf_format("%s/%s", directory, volume);
}

/* NULL unless `path` is a link to a volume of that pool. */
static char *linked_device(const json_t *pool, const char *path)
{
    char target[PATH_MAX] = "";
    if (!rf_pool_ops_of(pool)->volumes || readlink(path, target, sizeof(target) - 1) < 0)
        return NULL;
    rf_autofree char *prefix = rf_pool_volume_prefix(pool), *start = device_of(pool, prefix);
    rf_autofree char *pattern = rf_format("%s*", start);
    RF_CLEANUP(globfree) glob_t devices = {0};
    if (rf_starts_with(target, start))
        return rf_strdup(target);
    glob(pattern, 0, NULL, &devices); /* an admin may have used another name of the device */
    for (size_t i = 0; i < devices.gl_pathc; i++)
        if (rf_same_file(path, devices.gl_pathv[i]))
            return rf_strdup(devices.gl_pathv[i]);
    return NULL;
}

char *rf_image_target(const char *path)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    return rf_pool_ops_of(pool)->volumes ? linked_device(pool, path) : rf_strdup(path);
}

bool rf_image_inactive(const char *path)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    rf_autofree char *device = linked_device(pool, path);
    rf_autojson json_t *volumes = device && !rf_exists(path) ? rf_pool_volumes(pool, NULL) : NULL;
    for (size_t i = 0; device && i < json_array_size(volumes); i++)
        if (strcmp(json_string_value(json_array_get(volumes, i)), strrchr(device, '/') + 1) == 0)
            return true;
    return false;
}

/* {DEVICE: the number of its links} */
static json_t *count_links(const json_t *pool, rf_error **err)
{
    rf_autofree char *directory = rf_pool_directory("", rf_json_field(pool, "name"));
    rf_autodir DIR *entries = opendir(directory);
    if (!entries) {
        rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", directory);
        return NULL;
    }
    json_t *counts = json_object();
    for (const struct dirent *entry; (entry = readdir(entries));) {
        rf_autofree char *path = rf_format("%s/%s", directory, entry->d_name), *device = linked_device(pool, path);
        if (device)
            json_object_set_new(counts, device, json_integer(rf_json_integer(counts, device, 0) + 1));
    }
    return counts;
}

/* A link is older than its volume and outlives it, so one of the two counts has it whatever runs meanwhile. */
json_t *rf_pool_unlinked(const json_t *pool, rf_error **err)
{
    if (!rf_pool_ops_of(pool)->volumes)
        return json_array();
    rf_autojson json_t *before = count_links(pool, err), *volumes = before ? rf_pool_volumes(pool, err) : NULL;
    rf_autojson json_t *after = volumes ? count_links(pool, err) : NULL;
    json_t *devices = after ? json_array() : NULL;
    for (size_t i = 0; devices && i < json_array_size(volumes); i++) {
        rf_autofree char *device = device_of(pool, json_string_value(json_array_get(volumes, i)));
        if (!json_object_get(before, device) && !json_object_get(after, device))
            json_array_append_new(devices, json_string(device));
    }
    return devices;
}

int rf_pool_remove_volume(const json_t *pool, const char *device, rf_error **err)
{
    const char *volume = strrchr(device, '/') + 1;
    rf_autojson json_t *volumes = rf_pool_volumes(pool, err);
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (strcmp(json_string_value(json_array_get(volumes, i)), volume) == 0 &&
            rf_pool_ops_of(pool)->volumes->remove(pool, volume, err) < 0)
            return rf_wrap(err, "cannot delete %s", device);
    rf_pool_changed(rf_json_field(pool, "name"));
    return volumes ? 0 : -1;
}

int rf_image_remove(const char *path, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    rf_autofree char *device = linked_device(pool, path);
    rf_autojson json_t *links = device ? count_links(pool, NULL) : NULL;
    if (device && rf_json_integer(links, device, 0) == 1 && rf_pool_remove_volume(pool, device, err) < 0)
        return -1;
    return rf_remove_file(path, err);
}

void rf_guard_image(char **path)
{
    if (*path)
        rf_image_remove(*path, NULL);
    free(*path);
}

/* ".crm.disk2" for ".crm.disk2.qcow2.new" */
static char *volume_suffix(const char *path)
{
    const char *file = strrchr(path, '/') + 1, *guest = file + (*file == '.'), *disk = strchrnul(guest, '.');
    unsigned number = 1;
    sscanf(disk, ".disk%u", &number);
    return rf_format(".%.*s.disk%u", (int)MIN(disk - guest, NAME_CHARACTERS), guest, number);
}

static char *new_volume_name(const json_t *pool, const char *path)
{
    rf_autofree char *prefix = rf_pool_volume_prefix(pool), *suffix = volume_suffix(path);
    char random[RF_UUID_TEXT];
    rf_uuid_random(random);
    return rf_format("%s%.8s%s", prefix, random, suffix);
}

json_t *rf_image_formers(const char *path, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_at(path), *devices = rf_pool_unlinked(pool, err);
    rf_autofree char *suffix = volume_suffix(path), *pattern = rf_format("*%s", suffix);
    json_t *found = !devices ? NULL : rf_exists(path) ? json_pack("[s]", path) : json_array();
    for (size_t i = 0; i < json_array_size(devices); i++)
        if (fnmatch(pattern, json_string_value(json_array_get(devices, i)), 0) == 0)
            json_array_append(found, json_array_get(devices, i));
    return found;
}

int rf_image_stat(const char *path, struct stat *ret_status)
{
    return rf_image_on_volume(path) ? lstat(path, ret_status) : stat(path, ret_status);
}

static int zero(const char *device, uint64_t bytes, rf_error **err)
{
    const uint64_t range[] = {0, roundup(bytes, RF_MIB)};
    rf_autofd int fd = open(device, O_WRONLY | O_CLOEXEC);
    return fd < 0 || ioctl(fd, BLKZEROOUT, range) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot zero %s", device)
                                                      : 0;
}

/* The link comes first, so that whoever cleans up after a kill finds the volume. */
int rf_image_allocate(const char *path, uint64_t bound, uint64_t zeroed, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    const struct rf_volume_ops *ops = rf_pool_ops_of(pool)->volumes;
    if (!ops)
        return 0;
    const char *name = rf_json_field(pool, "name");
    rf_autofree char *volume = new_volume_name(pool, path), *device = device_of(pool, volume);
    rf_autofree char *directory = rf_pool_directory("", name);
    if (rf_image_remove(path, err) < 0)
        return -1;
    if (symlink(device, path) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path);
    if (rf_directory_flush(directory, err) < 0 || ops->create(pool, volume, volume_mebibytes(pool, bound), err) < 0) {
        rf_image_remove(path, NULL);
        return rf_wrap(err, "cannot create a volume in pool %s", name);
    }
    rf_pool_changed(name);
    if (!rf_exists(path)) /* the writer would create a file in /dev */
        return rf_fail(err, RF_FAILED, "udev has not created %s", device);
    return ops->thick ? zero(device, MAX(zeroed, RF_MIB), err) : 0;
}

static int make_room(const char *path, uint64_t bound, rf_error **err)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    rf_autofree char *device = linked_device(pool, path);
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    const off_t size = lseek(fd, 0, SEEK_END);
    if (!device || size < 0)
        return rf_fail(err, RF_FAILED, "%s is not a volume of its pool", path);
    if ((uint64_t)size / RF_MIB >= least_mebibytes(bound))
        return 0;
    if (rf_pool_ops_of(pool)->volumes->grow(pool, strrchr(device, '/') + 1, volume_mebibytes(pool, bound), err) < 0)
        return rf_wrap(err, "cannot grow the volume of %s", path);
    rf_pool_changed(rf_json_field(pool, "name"));
    return 0;
}

int rf_image_prepare_growth(const char *path, uint64_t capacity, rf_error **err)
{
    struct rf_image_size size;
    if (!rf_image_on_volume(path))
        return 0;
    return rf_image_size(path, &size, err) < 0
               ? -1
               : make_room(path, size.bound + MAX(capacity, size.capacity) - size.capacity, err);
}

int rf_image_prepare_snapshot(const char *path, uint64_t memory, rf_error **err)
{
    struct rf_image_size size;
    if (!rf_image_on_volume(path) || !rf_exists(path))
        return 0;
    return rf_image_size(path, &size, err) < 0 ? -1 : make_room(path, size.length + memory + size.capacity, err);
}

int rf_image_set_length(int fd, uint64_t length)
{
    struct stat status;
    uint64_t size;
    if (fstat(fd, &status) < 0 || !S_ISBLK(status.st_mode))
        return ftruncate(fd, (off_t)length);
    if (ioctl(fd, BLKGETSIZE64, &size) < 0)
        return -1;
    errno = ENOSPC;
    return size < length ? -1 : 0;
}

off_t rf_image_next_data(int fd, off_t *offset, off_t length)
{
    struct stat status;
    if (fstat(fd, &status) == 0 && S_ISBLK(status.st_mode))
        return length;
    const off_t start = lseek(fd, *offset, SEEK_DATA);
    if (start < 0)
        return errno == ENXIO ? *offset : -1;
    return lseek(fd, *offset = start, SEEK_HOLE);
}
