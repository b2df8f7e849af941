/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/disk/grub_mask.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "raid/disk/layout.h"
#include "raid/inventory/inventory.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { BLOCK = 4096 }; /* everything before the real superblock */

/* md's magic, major version 0xffffffff, and a note. super_offset (byte 144) must be 0, the sector of the mask. */
static const char mask[] = "\xfc\x4e\x2b\xa9\xff\xff\xff\xff"
                           "Richtfest: not in sync, hidden from GRUB";

/* Direct I/O never rewrites md's neighbouring superblock from the page cache. */
static int open_direct(const char *device, int flags)
{
    const int fd = open(device, flags | O_DIRECT | O_CLOEXEC);
    return fd < 0 && errno == EINVAL ? open(device, flags | O_CLOEXEC) : fd;
}

static int read_mask(const char *device, rf_error **err)
{
    alignas(BLOCK) char block[BLOCK];
    rf_autofd int fd = open_direct(device, O_RDONLY);
    const ssize_t size = fd < 0 ? -1 : pread(fd, block, BLOCK, 0);
    if (size != BLOCK)
        return rf_fail_errno(err, RF_FAILED, size < 0 ? errno : EIO, "cannot read the first block of %s", device);
    return memcmp(block, mask, sizeof(mask)) == 0;
}

bool rf_grub_masked(const char *device)
{
    return read_mask(device, NULL) == 1;
}

int rf_grub_mask_set(const char *device, bool masked, rf_error **err)
{
    alignas(BLOCK) char block[BLOCK] = {0};
    const int current = read_mask(device, err);
    if (current < 0 || current == masked)
        return current < 0 ? -1 : 0;
    if (masked)
        memcpy(block, mask, sizeof(mask));
    rf_autofd int fd = open_direct(device, O_WRONLY);
    /* The first flush puts the rebuilt data on the disk before GRUB may see it. */
    if (fd < 0 || fsync(fd) < 0 || pwrite(fd, block, BLOCK, 0) != BLOCK || fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot %s %s for GRUB", masked ? "mask" : "unmask", device);
    return 1;
}

/* Another system may call an array "system", too. */
static bool is_system_partition(const char *sysroot, const char *name)
{
    rf_autofree char *path = rf_format("%s/sys/class/block/%s/uevent", sysroot, name), *properties = NULL;
    return rf_read_file(path, BLOCK, &properties, NULL, NULL) == 0 && strstr(properties, "PARTNAME=rf-system\n");
}

/* Sets the mask of every working member in `state`. Returns their number, or -1 with the first error. */
static int set_members(const char *sysroot, const char *array, const char *state, bool masked, rf_error **err)
{
    int count = 0;
    bool failed = false;
    rf_autonames char **members = rf_sys_names(sysroot, "/sys/block/%s/slaves", array);
    for (char **name = members; name && *name; name++) {
        rf_autofree char *flags = rf_sys_text(sysroot, "/sys/block/%s/md/dev-%s/state", array, *name);
        if (!flags || !strstr(flags, state) || strstr(flags, "faulty") || !is_system_partition(sysroot, *name))
            continue;
        rf_autofree char *device = rf_format("%s/dev/%s", sysroot, *name);
        failed |= rf_grub_mask_set(device, masked, failed ? NULL : err) < 0;
        count++;
    }
    return failed ? -1 : count;
}

int rf_grub_masks_update(const char *sysroot, rf_error **err)
{
    rf_autofree char *array = rf_sys_link(sysroot, RF_SYSTEM_DEVICE);
    const int complete = array ? set_members(sysroot, array, "in_sync", false, err) : 0;
    if (complete <= 0) /* md calls every member of an inactive array a spare */
        return complete;
    if (set_members(sysroot, array, "spare", true, err) < 0)
        return -1;
    /* A rebuild may have finished in between. */
    return set_members(sysroot, array, "in_sync", false, err) < 0 ? -1 : 0;
}
