/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/esp.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "raid/disk/steps.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>

enum { MOUNTINFO_MAX = 4 << 20 };

static void say(void *data, const char *holder)
{
    fprintf(stderr, "richtfest: waiting for %s, which holds the boot loader lock of disk %u\n", holder,
            *(unsigned *)data);
}

static bool is_esp(const char *point, unsigned member)
{
    rf_autofree char *name = rf_format("/esp%u", member);
    const char *last = strrchr(point, '/');
    return last && strcmp(last, name) == 0;
}

/* With the lock held, nobody else is there: it was left by a run that was killed. Mounted for writing it could not be read, and fsck.fat would mend what the kernel
 * has in use. */
static int unmount_left(const char *directory, unsigned member, rf_error **err)
{
    rf_autofree char *mountinfo = NULL;
    if (rf_read_file("/proc/self/mountinfo", MOUNTINFO_MAX, &mountinfo, NULL, err) < 0)
        return -1;
    rf_autonames char **points = rf_mounts_below(mountinfo, directory);
    for (char **point = points; *point; point++)
        if (is_esp(*point, member) && rf_unmount(*point, err) < 0)
            return rf_wrap(err, "cannot unmount the ESP left mounted by an interrupted run");
    return 0;
}

int rf_esp_lock(const char *directory, unsigned member, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    rf_autofree char *path = rf_format("%s/esp%u.lock", directory, member);
    if (rf_make_dirs(directory, 0700, err) < 0 ||
        rf_lock_take(path, "another richtfest", say, &member, &lock, NULL, err) < 0 ||
        unmount_left(directory, member, err) < 0)
        return -1;
    *ret_lock = lock;
    lock = (struct rf_lock){0};
    return 0;
}

/* Linux writes its mark "not unmounted" and does not flush it: a power cut could keep later writes and lose the one by which rf_fat_mend knows of them. */
static int flush_mark(const char *device, const char *where, rf_error **err)
{
    rf_autofd int fd = open(where, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write to the ESP %s", device);
    return 0;
}

int rf_esp_mount(const struct rf_layout_disk *disk, const char *target, unsigned long flags, struct rf_esp *ret,
                 rf_error **err)
{
    const char *device = disk->parts[RF_PART_ESP].device;
    ret->where = rf_format("%s/esp%u", target, disk->member);
    if (rf_make_dirs(ret->where, 0700, err) < 0 || rf_part_check("", disk, 1, device, err) < 0)
        return -1;
    if (mount(device, ret->where, "vfat", flags | MS_NODEV | MS_NOEXEC | MS_NOSUID, "umask=0077") < 0)
        return rf_fail_errno(
            err, RF_FAILED, errno, "cannot mount the ESP %s%s", device,
            errno == EBUSY ? " (it is already mounted; find it with `findmnt --types vfat` and unmount it)" : "");
    ret->mounted = true;
    return flags & MS_RDONLY ? 0 : flush_mark(device, ret->where, err);
}

int rf_esp_unmount(struct rf_esp *esp, rf_error **err)
{
    if (rf_unmount(esp->where, err) < 0)
        return rf_wrap(err, "cannot release the ESP");
    esp->mounted = false;
    return 0;
}

void rf_esp_release(struct rf_esp *esp)
{
    if (esp->mounted)
        rf_unmount(esp->where, NULL);
    free(esp->where);
    *esp = (struct rf_esp){0};
}
