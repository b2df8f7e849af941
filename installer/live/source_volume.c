/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/source_volume.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "image/medium/medium.h"

#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

/* Replaying a journal would write to the volume even on a read-only mount. */
static const struct {
    const char *type, *options;
} file_systems[] = {{"vfat", ""}, {"exfat", ""},       {"iso9660", ""},
                    {"ext2", ""}, {"ext3", ",noload"}, {"ext4", ",noload"}};

struct search {
    rf_runner *runner;
    bool fixed_disks;
    struct rf_profile_volume *result;
    const json_t *disk, *device; /* of the volume that holds a profile */
};

static bool has(const json_t *device, const char *key, const char *value)
{
    const char *found = rf_json_string(device, key);
    return found && value && strcmp(found, value) == 0;
}

static bool is_detachable(const json_t *disk)
{
    return has(disk, "type", "rom") || has(disk, "tran", "usb") || rf_json_true(disk, "rm") || rf_json_true(disk, "ro");
}

static int mount_volume(rf_runner *runner, const json_t *disk, const json_t *device, rf_error **err)
{
    /* The ISO on a USB stick is mounted from the whole disk, which blocks a direct mount of an added partition. */
    const bool loop = disk != device && has(disk, "mountpoint", RF_MEDIUM_DIR);
    for (size_t i = 0; i < RF_COUNT(file_systems); i++) {
        if (!has(device, "fstype", file_systems[i].type))
            continue;
        rf_autofree char *options =
            rf_format("ro,nodev,nosuid,noexec,X-mount.mkdir=0700%s%s", file_systems[i].options, loop ? ",loop" : "");
        return rf_run_argv(runner,
                           RF_ARGV("mount", "--types", file_systems[i].type, "--options", options,
                                   rf_json_string(device, "path"), RF_VOLUME_DIR),
                           err);
    }
    return rf_fail(err, RF_BAD_PROFILE, "its file system is not FAT, exFAT, ISO 9660 or ext4");
}

/* A symbolic link could point into the live system, and a FIFO would block. */
static bool is_regular(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISREG(status.st_mode);
}

/* 1 if the volume holds a profile, 0 if it is a Richtfest ISO, which has the same label; -1 if it is unusable. */
static int examine(const struct search *self, const json_t *disk, const json_t *device, rf_error **err)
{
    if (!self->fixed_disks && !is_detachable(disk))
        return rf_fail(err, RF_BAD_PROFILE,
                       "it is on a fixed, writable disk, where a previous user may have left it (if it is yours, "
                       "attach it read-only, use signed profiles, or boot with richtfest.profile=volume)");
    if (mount_volume(self->runner, disk, device, err) < 0)
        return -1;
    const bool profile = is_regular(RF_VOLUME_DIR "/" RF_VOLUME_PROFILE);
    const bool installer = is_regular(RF_VOLUME_DIR RF_MEDIUM_MANIFEST_FILE);
    umount2(RF_VOLUME_DIR, MNT_DETACH);
    return profile ? 1 : installer ? 0 : rf_fail(err, RF_BAD_PROFILE, "it has no file " RF_VOLUME_PROFILE);
}

static int consider(struct search *self, const json_t *disk, const json_t *device, rf_error **err)
{
    const char *path = rf_json_string(device, "path");
    /* A hybrid ISO, or FAT on a whole disk, shows one file system both on the disk and on a partition. */
    const bool duplicate = device != disk && has(disk, "uuid", rf_json_string(device, "uuid"));
    if (!path || duplicate || !has(device, "label", RF_VOLUME_LABEL) || has(device, "mountpoint", RF_MEDIUM_DIR))
        return 0;
    rf_autoerror rf_error *error = NULL;
    const int found = examine(self, disk, device, &error);
    rf_autofree char *why = rf_error_text(error);
    if (found < 0)
        rf_append(&self->result->notes, "; ignoring the volume " RF_VOLUME_LABEL " on %s: %s", path, why);
    if (found <= 0)
        return 0;
    if (self->device)
        return rf_fail(err, RF_BAD_PROFILE,
                       "both %s and %s are labelled " RF_VOLUME_LABEL " and hold a profile; detach or relabel one",
                       rf_json_string(self->device, "path"), path);
    self->disk = disk;
    self->device = device;
    return 0;
}

/* Only drives and their partitions count: an array, logical volume or loop device may hold a guest's data. */
static int search_disk(struct search *self, const json_t *disk, rf_error **err)
{
    if (!has(disk, "type", "disk") && !has(disk, "type", "rom"))
        return 0;
    if (consider(self, disk, disk, err) < 0)
        return -1;
    const json_t *children = json_object_get(disk, "children");
    for (size_t i = 0; i < json_array_size(children); i++)
        if (has(json_array_get(children, i), "type", "part") &&
            consider(self, disk, json_array_get(children, i), err) < 0)
            return -1;
    return 0;
}

int rf_profile_volume_open(rf_runner *runner, bool fixed_disks, struct rf_profile_volume *volume, rf_error **err)
{
    rf_autofree char *text = NULL;
    /* lsblk takes labels from udev, and nothing in the live system polls CD drives for a new disc. */
    rf_run_argv(runner, RF_ARGV("udevadm", "trigger", "--subsystem-match=block", "--sysname-match=sr*"), NULL);
    rf_run_argv(runner, RF_ARGV("udevadm", "settle", "--timeout=50"), NULL);
    if (rf_run_output(runner,
                      RF_ARGV("lsblk", "--json", "--output", "NAME,PATH,TYPE,TRAN,RM,RO,FSTYPE,LABEL,UUID,MOUNTPOINT"),
                      &text, err) < 0)
        return rf_wrap(err, "cannot search for a volume labelled " RF_VOLUME_LABEL);
    rf_autojson json_t *listing = json_loads(text, 0, NULL);
    const json_t *disks = json_object_get(listing, "blockdevices");
    struct search self = {.runner = runner, .fixed_disks = fixed_disks, .result = volume};
    for (size_t i = 0; i < json_array_size(disks); i++)
        if (search_disk(&self, json_array_get(disks, i), err) < 0)
            return -1;
    if (self.device && mount_volume(runner, self.disk, self.device, err) < 0)
        return -1;
    volume->device = rf_strdup(rf_json_string(self.device, "path"));
    return 0;
}

int rf_profile_volume_read(const char *name, size_t max, char **ret_text, size_t *ret_size, rf_error **err)
{
    rf_autofree char *path = rf_format(RF_VOLUME_DIR "/%s", name);
    rf_autoerror rf_error *error = NULL;
    if (!is_regular(path) || rf_read_file(path, max, ret_text, ret_size, &error) == 0)
        return 0;
    return rf_fail_as(err, RF_BAD_PROFILE, error);
}

void rf_profile_volume_close(struct rf_profile_volume *volume)
{
    if (volume->device)
        umount2(RF_VOLUME_DIR, MNT_DETACH);
    free(volume->device);
    free(volume->notes);
    *volume = (struct rf_profile_volume){0};
}
