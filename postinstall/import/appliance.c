/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/appliance.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "postinstall/import/convert.h"
#include "postinstall/import/disk_parts.h"
#include "postinstall/import/ova.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define autosource RF_CLEANUP(rf_disk_source_clear)

enum { CHUNKS_MAX = 10000 };

static bool has_extension(const char *name, const char *extension)
{
    return strcasecmp(strrchr(name, '.') ?: "", extension) == 0;
}

struct rf_disk_source *rf_appliance_next_disk(struct rf_appliance *appliance, rf_error **err)
{
    if (appliance->count < RF_GUEST_DISKS_MAX)
        return &appliance->disks[appliance->count++];
    rf_fail(err, RF_FAILED, "a guest can have at most %d disks", RF_GUEST_DISKS_MAX);
    return NULL;
}

static uint64_t number(const json_t *object, const char *key)
{
    return (uint64_t)rf_json_integer(object, key, 0);
}

/* An OVA with its members, or an OVF with the files beside it. */
struct package {
    const struct rf_disk_source *file;
    json_t *members;
};

static json_t *new_part(const char *name, const char *path, uint64_t offset, uint64_t length)
{
    return json_pack("{s:o,s:o,s:I,s:I}", "name", json_string_nocheck(name), "path", json_string_nocheck(path),
                     "offset", (json_int_t)offset, "length", (json_int_t)length);
}

/* A link or device node from an unpacked archive would put one of the node's own files or disks into the guest. */
static json_t *locate_beside(const char *ovf, const char *name, rf_error **err)
{
    rf_autofree char *path = rf_format("%.*s/%s", (int)(strrchr(ovf, '/') - ovf), ovf, name),
                     *real = realpath(path, NULL);
    struct stat status;
    if (lstat(path, &status) < 0)
        rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    else if (!S_ISREG(status.st_mode) || !real || strcmp(real, path) != 0)
        rf_fail(err, RF_FAILED, "%s is a link or special file; the disks of an OVF must be regular files", path);
    else
        return new_part(name, path, 0, (uint64_t)status.st_size);
    return NULL;
}

static json_t *locate(const struct package *package, const char *name, rf_error **err)
{
    const json_t *member = json_object_get(package->members, name);
    if (!package->members)
        return locate_beside(package->file->path, name, err);
    if (member)
        return new_part(name, package->file->path, number(member, "offset"), number(member, "length"));
    rf_fail(err, RF_FAILED, "the archive lacks %s and may be truncated; copy or export it again", name);
    return NULL;
}

/* The descriptor or the manifest; NULL if there is none. */
static json_t *locate_by_extension(const struct package *package, const char *extension)
{
    const char *name;
    json_t *member;
    json_object_foreach(package->members, name, member)
    {
        if (has_extension(name, extension) && strncmp(name, "._", 2) != 0) /* macOS adds those */
            return locate(package, name, NULL);
    }
    if (package->members)
        return NULL;
    if (has_extension(package->file->name, extension))
        return new_part(package->file->name, package->file->path, 0, package->file->length);
    const char *base = strrchr(package->file->path, '/') + 1, *dot = strrchr(base, '.') ?: base;
    rf_autofree char *sibling = rf_format("%.*s%s", (int)(dot - base), base, extension);
    return locate(package, sibling, NULL);
}

static char *read_text(const json_t *part, rf_error **err)
{
    const uint64_t length = number(part, "length");
    rf_autofree char *text = length <= RF_OVF_MAX ? rf_alloc(length + 1) : NULL;
    rf_autofd int fd = open(rf_json_string(part, "path"), O_RDONLY | O_CLOEXEC);
    if (!text)
        rf_fail(err, RF_FAILED, "%s is too large for a descriptor or manifest", rf_json_string(part, "name"));
    else if (fd < 0 || pread(fd, text, length, (off_t)number(part, "offset")) < 0)
        rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", rf_json_string(part, "path"));
    else
        return RF_STEAL(text);
    return NULL;
}

/* Chunks are NAME.000000000 and so on, and only the last is short. Without a total size, the first gap ends them. */
static int locate_chunks(const struct package *package, const json_t *entry, json_t *parts, rf_error **err)
{
    for (uint64_t index = 0, total = 0; index < CHUNKS_MAX; index++) {
        rf_autofree char *name = rf_format("%s.%09" PRIu64, rf_json_string(entry, "file"), index);
        const bool required = !index || total < number(entry, "size");
        json_t *part = locate(package, name, required ? err : NULL);
        if (json_array_append_new(parts, part) < 0)
            return required ? -1 : 0;
        if (total != index * number(entry, "chunk"))
            return rf_fail(err, RF_FAILED, "the chunk before %s is truncated; copy or export it again", name);
        total += number(part, "length");
    }
    return rf_fail(err, RF_FAILED, "a disk has more than %d chunks", CHUNKS_MAX);
}

static int add_entry(const struct package *package, const json_t *entry, struct rf_disk_source *disk, rf_error **err)
{
    const char *name = rf_json_string(entry, "file");
    *disk = (struct rf_disk_source){
        .gzip = rf_json_true(entry, "gzip"), .format = name ? "packed" : "blank", .size = number(entry, "capacity")};
    if (!name) {
        disk->name = rf_strdup("no file");
        return 0;
    }
    disk->parts = json_array();
    if (number(entry, "chunk") ? locate_chunks(package, entry, disk->parts, err) < 0
                               : json_array_append_new(disk->parts, locate(package, name, err)) < 0)
        return -1;
    const json_t *part = json_array_get(disk->parts, 0);
    disk->name =
        package->members ? rf_format("%s:%s", package->file->name, name) : rf_strdup(rf_json_string(part, "path"));
    if (disk->gzip || json_array_size(disk->parts) > 1)
        return 0;
    disk->path = rf_strdup(rf_json_string(part, "path"));
    disk->offset = number(part, "offset");
    disk->length = number(part, "length");
    disk->device = package->file->device;
    return 0;
}

static int open_package(struct rf_appliance *appliance, const struct rf_disk_source *file, bool archive, rf_error **err)
{
    rf_autojson json_t *members = archive ? rf_ova_members(file->path, err) : NULL;
    if (archive && !members)
        return -1;
    const struct package package = {file, members};
    rf_autojson json_t *descriptor = locate_by_extension(&package, ".ovf"),
                       *manifest = locate_by_extension(&package, ".mf");
    if (!descriptor)
        return rf_fail(err, RF_FAILED, "the archive has no OVF descriptor; export the VM as an OVA");
    rf_autofree char *text = read_text(descriptor, err);
    if (!text || rf_ovf_parse(text, number(descriptor, "length"), &appliance->ovf, err) < 0 ||
        (manifest && !(appliance->manifest = read_text(manifest, err))))
        return -1;
    for (size_t i = 0; i < json_array_size(appliance->ovf.disks); i++) {
        struct rf_disk_source *disk = rf_appliance_next_disk(appliance, err);
        if (!disk || add_entry(&package, json_array_get(appliance->ovf.disks, i), disk, err) < 0)
            return -1;
    }
    return 0;
}

static int add_file(struct rf_appliance *appliance, const char *file, rf_error **err)
{
    autosource struct rf_disk_source source = {0};
    if (rf_disk_source_open(&source, file, err) < 0)
        return -1;
    const int configuration = rf_appliance_take_configuration(appliance, &source, err);
    if (configuration)
        return configuration < 0 ? rf_wrap(err, "cannot import %s", file) : 0;
    struct rf_disk_source *disk = rf_appliance_next_disk(appliance, err);
    return disk ? rf_disk_source_open(disk, file, err) : -1;
}

static int find_disks(struct rf_appliance *appliance, const char *const *files, rf_error **err)
{
    autosource struct rf_disk_source first = {0};
    if (rf_disk_source_open(&first, files[0], err) < 0)
        return -1;
    if (rf_appliance_refuse_container(&first, err) < 0)
        return rf_wrap(err, "cannot import %s", files[0]);
    const int proxmox = files[1] ? 0 : rf_appliance_open_pve(appliance, &first, err);
    if (proxmox)
        return proxmox < 0 ? rf_wrap(err, "cannot import %s", files[0]) : 0;
    const bool archive = rf_ova_detect(first.path);
    if (!files[1] && (archive || has_extension(files[0], ".ovf")))
        return open_package(appliance, &first, archive, err) < 0 ? rf_wrap(err, "cannot import %s", files[0]) : 0;
    for (; *files; files++)
        if (add_file(appliance, *files, err) < 0)
            return -1;
    return appliance->pve.keys ? rf_appliance_match_images(appliance, err) : 0;
}

int rf_appliance_open(struct rf_appliance *appliance, const char *const *files, rf_error **err)
{
    if (find_disks(appliance, files, err) < 0)
        return -1;
    for (size_t i = 0; i < appliance->count; i++) {
        rf_printable(appliance->disks[i].name); /* only shown; the disk is opened by its path */
        if (appliance->disks[i].path && rf_disk_source_identify(&appliance->disks[i], i == 0, err) < 0)
            return rf_wrap(err, "cannot import %s", appliance->disks[i].name);
    }
    return 0;
}

int rf_appliance_check(rf_runner *runner, struct rf_appliance *appliance, rf_error **err)
{
    for (size_t i = 0; i < appliance->count; i++) {
        struct rf_disk_source *disk = &appliance->disks[i];
        const char *file = appliance->manifest ? rf_json_string(json_array_get(appliance->ovf.disks, i), "file") : NULL;
        if ((file && rf_disk_parts_verify(disk->parts, file, appliance->manifest, err) < 0) ||
            (disk->path && rf_disk_source_check(runner, disk, err) < 0))
            return rf_wrap(err, "cannot import %s", disk->name);
    }
    return 0;
}

char *rf_profile_size_text(uint64_t bytes)
{
    const uint64_t mebibytes = (bytes + RF_MIB - 1) / RF_MIB;
    return mebibytes % 1024 ? rf_format("%" PRIu64 " MiB", mebibytes) : rf_format("%" PRIu64 " GiB", mebibytes / 1024);
}

char *rf_appliance_data_disks(const struct rf_appliance *appliance)
{
    char *text = rf_strdup("data_disks: [");
    for (size_t i = 1; i < appliance->count; i++) {
        rf_autofree char *size = rf_profile_size_text(appliance->disks[i].size ?: RF_GIB);
        rf_append(&text, "%s{size: %s}", i > 1 ? ", " : "", size);
    }
    rf_append(&text, "]");
    return text;
}

void rf_appliance_clear(struct rf_appliance *appliance)
{
    rf_ovf_clear(&appliance->ovf);
    rf_pve_config_clear(&appliance->pve);
    rf_vzdump_free(appliance->backup);
    free(appliance->manifest);
    for (size_t i = 0; i < appliance->count; i++)
        rf_disk_source_clear(&appliance->disks[i]);
    *appliance = (struct rf_appliance){0};
}
