/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/appliance.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "postinstall/guest/convert.h"
#include "postinstall/guest/ova.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define autosource RF_CLEANUP(rf_disk_source_clear)

static bool is_ovf(const char *name)
{
    const char *extension = strrchr(name, '.');
    return extension && strcasecmp(extension, ".ovf") == 0;
}

static struct rf_disk_source *next_disk(struct rf_appliance *appliance, rf_error **err)
{
    if (appliance->count < RF_GUEST_DISKS_MAX)
        return &appliance->disks[appliance->count++];
    rf_fail(err, RF_FAILED, "a guest can have at most %d disks", RF_GUEST_DISKS_MAX);
    return NULL;
}

static int read_ovf(const char *path, uint64_t offset, uint64_t length, struct rf_ovf *ovf, rf_error **err)
{
    if (length > RF_OVF_MAX)
        return rf_fail(err, RF_FAILED, "the OVF is too large for a descriptor");
    rf_autofree char *text = rf_alloc(length + 1);
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t got = fd < 0 ? -1 : pread(fd, text, length, (off_t)offset);
    if (got < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    return rf_ovf_parse(text, (size_t)got, ovf, err);
}

static const json_t *find_descriptor(json_t *members)
{
    const char *name;
    json_t *member;
    json_object_foreach(members, name, member)
    {
        if (is_ovf(name))
            return member;
    }
    return NULL;
}

static uint64_t number(const json_t *member, const char *key)
{
    return (uint64_t)rf_json_integer(member, key, 0);
}

static int open_ova(struct rf_appliance *appliance, const struct rf_disk_source *ova, rf_error **err)
{
    rf_autojson json_t *members = rf_ova_members(ova->path, err);
    const json_t *descriptor = find_descriptor(members);
    if (!members)
        return -1;
    if (!descriptor)
        return rf_fail(err, RF_FAILED, "the archive has no OVF descriptor; export the VM as an OVA");
    if (read_ovf(ova->path, number(descriptor, "offset"), number(descriptor, "length"), &appliance->ovf, err) < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(appliance->ovf.files); i++) {
        const char *name = json_string_value(json_array_get(appliance->ovf.files, i));
        const json_t *member = json_object_get(members, name);
        if (!member)
            return rf_fail(err, RF_FAILED, "the archive lacks %s and may be truncated; copy or export it again", name);
        struct rf_disk_source *disk = next_disk(appliance, err);
        if (!disk)
            return -1;
        *disk = (struct rf_disk_source){.name = rf_format("%s:%s", ova->name, name),
                                        .path = rf_strdup(ova->path),
                                        .offset = number(member, "offset"),
                                        .length = number(member, "length"),
                                        .device = ova->device};
    }
    return 0;
}

static int add_file(struct rf_appliance *appliance, const char *file, rf_error **err)
{
    struct rf_disk_source *disk = next_disk(appliance, err);
    return disk ? rf_disk_source_open(disk, file, err) : -1;
}

/* A link or device node from an unpacked archive would put one of the node's own files or disks into the guest. */
static int open_ovf(struct rf_appliance *appliance, const struct rf_disk_source *ovf, rf_error **err)
{
    if (read_ovf(ovf->path, 0, ovf->length, &appliance->ovf, err) < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(appliance->ovf.files); i++) {
        rf_autofree char *path = rf_format("%.*s/%s", (int)(strrchr(ovf->path, '/') - ovf->path), ovf->path,
                                           json_string_value(json_array_get(appliance->ovf.files, i)));
        struct stat status;
        if (lstat(path, &status) == 0 && !S_ISREG(status.st_mode))
            return rf_fail(err, RF_FAILED, "%s is a link or special file; the disks of an OVF must be regular files",
                           path);
        if (add_file(appliance, path, err) < 0)
            return -1;
    }
    return 0;
}

static int find_disks(struct rf_appliance *appliance, const char *const *files, rf_error **err)
{
    autosource struct rf_disk_source first = {0};
    if (rf_disk_source_open(&first, files[0], err) < 0)
        return -1;
    const bool archive = rf_ova_detect(first.path);
    if (!files[1] && (archive || is_ovf(files[0])))
        return (archive ? open_ova : open_ovf)(appliance, &first, err) < 0 ? rf_wrap(err, "cannot import %s", files[0])
                                                                           : 0;
    for (; *files; files++)
        if (add_file(appliance, *files, err) < 0)
            return -1;
    return 0;
}

int rf_appliance_open(struct rf_appliance *appliance, const char *const *files, rf_error **err)
{
    if (find_disks(appliance, files, err) < 0)
        return -1;
    for (size_t i = 0; i < appliance->count; i++) {
        rf_printable(appliance->disks[i].name); /* only shown; the disk is opened by its path */
        if (rf_disk_source_identify(&appliance->disks[i], i == 0, err) < 0)
            return rf_wrap(err, "cannot import %s", appliance->disks[i].name);
    }
    return 0;
}

int rf_appliance_check(rf_runner *runner, struct rf_appliance *appliance, rf_error **err)
{
    for (size_t i = 0; i < appliance->count; i++)
        if (rf_disk_source_check(runner, &appliance->disks[i], err) < 0)
            return rf_wrap(err, "cannot import %s", appliance->disks[i].name);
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
        rf_autofree char *size = rf_profile_size_text(appliance->disks[i].size);
        rf_append(&text, "%s{size: %s}", i > 1 ? ", " : "", size);
    }
    rf_append(&text, "]");
    return text;
}

void rf_appliance_clear(struct rf_appliance *appliance)
{
    json_decref(appliance->ovf.files);
    for (size_t i = 0; i < appliance->count; i++)
        rf_disk_source_clear(&appliance->disks[i]);
    *appliance = (struct rf_appliance){0};
}
