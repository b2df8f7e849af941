/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/fat.h"

#include "base/core/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

enum {
    STATE = 0x41, /* BS_Reserved1 of FAT32's first sector (Microsoft's FAT specification 1.03, 3.3) */
    DIRTY = 1,    /* in it: Linux's mark (fs/fat/inode.c, fat_set_state) */
    LABEL = 0x47, /* BS_VolLab, in the same sector */
    MENDED = 1,   /* fsck.fat(8): errors were found, and corrected; but also what it says where it gives up at once */
};

static int read_mark(const char *device, bool *ret_dirty, rf_error **err)
{
    rf_autofd int fd = open(device, O_RDONLY | O_CLOEXEC);
    uint8_t state = 0;
    const ssize_t count = fd < 0 ? -1 : pread(fd, &state, 1, STATE);
    if (count != 1)
        return rf_fail_errno(err, RF_FAILED, count < 0 ? errno : EIO, "cannot read %s", device);
    *ret_dirty = state & DIRTY;
    return 0;
}

/* fatlabel(8) writes the label twice, there and into the root directory, and the power may go in between. */
static bool first_sector_lacks_label(const char *device)
{
    rf_autofd int fd = open(device, O_RDONLY | O_CLOEXEC);
    char label[sizeof("NO NAME")] = "";
    return fd >= 0 && pread(fd, label, sizeof(label) - 1, LABEL) > 0 && strcmp(label, "NO NAME") == 0;
}

int rf_fat_mend(rf_runner *runner, const char *device, rf_error **err)
{
    bool dirty = false;
    if (read_mark(device, &dirty, err) < 0)
        return -1;
    if (!dirty && !first_sector_lacks_label(device))
        return 0;
    const struct rf_command command = {.argv = RF_ARGV("fsck.fat", "-a", device)};
    rf_autoresult struct rf_result result = {0};
    if (rf_run_status(runner, &command, &result, err) < 0)
        return -1;
    if (read_mark(device, &dirty, err) < 0)
        return -1;
    if (result.status <= MENDED && !dirty)
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "the file system on %s was not cleanly unmounted, and fsck.fat cannot repair it (exit status %d): %s%s", device,
        result.status, result.out, result.err);
}

int rf_fat_tidy(const char *where, rf_error **err)
{
    rf_autodir DIR *top = opendir(where);
    if (!top)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", where);
    for (struct dirent *entry; (entry = readdir(top));)
        if (fnmatch("FSCK[0-9][0-9][0-9][0-9].REC", entry->d_name, FNM_CASEFOLD) == 0 &&
            unlinkat(dirfd(top), entry->d_name, 0) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s/%s", where, entry->d_name);
    return 0;
}
