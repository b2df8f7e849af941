/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/rootfs/mounted.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/loop.h>
#include <sys/ioctl.h>

#define LOOP_ADVICE                                                                                                    \
    "building a recipe's image requires a loop device: run `modprobe loop`; in a container, pass in "                  \
    "/dev/loop-control and some /dev/loopN, or build on the host"

/* Somebody's, also where this container does not see whose. */
static bool is_taken(int number)
{
    rf_autofree char *path = rf_format("/sys/block/loop%d/loop", number);
    return rf_exists(path);
}

/* The kernel makes one for whoever needs it; in a container its node may be missing all the same. */
static int try_loop(int control, int number, rf_error **err)
{
    rf_autofree char *path = rf_format("/dev/loop%d", number);
    ioctl(control, LOOP_CTL_ADD, number);
    rf_autofd int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return rf_fail_errno(err, RF_BAD_MACHINE, errno, "cannot open loop device %s (" LOOP_ADVICE ")", path);
    return 0;
}

/* mount(8) takes the lowest that is free, and no other. */
unsigned rf_loop_count(unsigned most, rf_error **err)
{
    rf_autofd int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    int number = control < 0 ? -1 : ioctl(control, LOOP_CTL_GET_FREE);
    if (number < 0) {
        rf_fail_errno(err, RF_BAD_MACHINE, errno, "no loop device is available (" LOOP_ADVICE ")");
        return 0;
    }
    unsigned count = 0;
    for (; count < most; number++)
        if (!is_taken(number)) {
            if (try_loop(control, number, count ? NULL : err) < 0)
                break;
            count++;
        }
    return count;
}

static int mount_disk(const struct rf_mounted *mounted, const char *raw, uint64_t offset, uint64_t size, rf_error **err)
{
    /* noinit_itable: the guest's kernel fills in what is left blank; here it would only make the overlay larger. */
    rf_autofree char *options =
        rf_format("loop,offset=%" PRIu64 ",sizelimit=%" PRIu64 ",noload,noatime,discard,noinit_itable", offset, size);
    if (rf_run_argv(mounted->env->runner, RF_ARGV("mount", "-t", "ext4", "-o", options, raw, mounted->root), err) < 0)
        return rf_wrap(err, "cannot mount %s (" LOOP_ADVICE ")", raw);
    return 0;
}

int rf_mounted_open(struct rf_step_env *env, const char *raw, uint64_t offset, uint64_t size, const char *at, bool bare,
                    struct rf_mounted *ret_mounted, rf_error **err)
{
    rf_automounted struct rf_mounted mounted = RF_MOUNTED_NOT;
    mounted.env = env;
    mounted.bare = bare;
    if (rf_make_dirs(at, 0755, err) < 0 || (!bare && rf_sandbox_enter(&mounted.sandbox, err) < 0))
        return -1;
    mounted.root = rf_strdup(at);
    if (mount_disk(&mounted, raw, offset, size, err) < 0 || (!bare && rf_sandbox_fill(at, err) < 0))
        return -1;
    *ret_mounted = mounted;
    mounted = RF_MOUNTED_NOT;
    return 0;
}

int rf_mounted_close(struct rf_mounted *mounted, rf_error **err)
{
    int outcome = rf_run_argv(mounted->env->runner, RF_ARGV("umount", "--recursive", mounted->root), err);
    rf_mounted_drop(mounted);
    return outcome;
}

void rf_mounted_drop(struct rf_mounted *mounted)
{
    rf_sandbox_leave(&mounted->sandbox);
    free(mounted->root);
    *mounted = RF_MOUNTED_NOT;
}
