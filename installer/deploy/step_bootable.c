/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The commit point, one disk at a time: its boot loaders (installer/boot/loaders.h), and last the GPT attribute that says that they are
 * complete (raid/disk/bootable.h).
 */
#include "base/core/memory.h"
#include "installer/boot/loaders.h"
#include "installer/deploy/deploy.h"
#include "raid/disk/bootable.h"

#include <string.h>

static struct rf_loaders loaders_of(const struct rf_deploy_disk *disk)
{
    return (struct rf_loaders){
        .disk = disk->disk, .ids = &disk->deploy->ids, .core = disk->deploy->core, .target = disk->deploy->target};
}

static enum rf_probe bootable_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_deploy_disk *disk = arg;
    bool marked = false;
    if (rf_bootable_read(disk->disk, &marked, err) < 0)
        return RF_PROBE_ERROR;
    return marked ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* Before the mark, which says that they are good. */
static int read_back(struct rf_step_env *env, const struct rf_deploy_disk *disk, rf_error **err)
{
    const struct rf_loaders loaders = loaders_of(disk);
    rf_autofree char *wrong = NULL;
    if (rf_loaders_check(env, &loaders, &wrong, err) < 0)
        return rf_wrap(err, "cannot verify the boot loaders");
    return wrong
               ? rf_fail(err, RF_FAILED, "verification of disk %u failed after writing: %s", disk->disk->member, wrong)
               : 0;
}

/* Only under a BIOS: UEFI firmware gets the protective MBR exactly as its specification has it. */
static int add_boot_flag(const struct rf_deploy_disk *disk, rf_error **err)
{
    const char *firmware = disk->deploy->machine->firmware;
    return firmware && strcmp(firmware, "bios") == 0 ? rf_bootable_flag(disk->disk, err) : 0;
}

/* Also where parts of array `system` can't be written on the disk (rf_array_is_patchy), which a run, `status` and `verify-boot` say. GRUB reads the mirror's first member that
 * answers, whatever disk it was started from: without loaders here it would read the same old bytes by another disk's, and a BIOS may stop at a disk without any. */
static int bootable_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_deploy_disk *disk = arg;
    const struct rf_loaders loaders = loaders_of(disk);
    if (rf_loaders_write(env, &loaders, err) < 0 || read_back(env, disk, err) < 0)
        return -1;
    return rf_bootable_mark(disk->disk, err) < 0 ? -1 : add_boot_flag(disk, err);
}

const struct rf_step_ops rf_step_bootable = {.name = "bootable", .probe = bootable_probe, .apply = bootable_apply};
