/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/boot_upkeep.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/boot/uefi_entry.h"
#include "installer/status/disks.h"
#include "raid/disk/bootable.h"
#include "raid/disk/grub_mask.h"
#include "raid/disk/present.h"

#include <string.h>

enum { ENTRIES_MAX = 4 }; /* NVRAM is small, and a node may have dozens of disks */

static void update_masks(struct rf_step_env *env)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_grub_masks_update("", &error) == 0)
        return;
    rf_autofree char *cause = rf_error_text(error);
    rf_emit_message(env->events, RF_PROGRESS, "warning: %s; check the disk, then run `richtfest verify-boot --repair`",
                    cause);
}

static void ensure_entry(struct rf_step_env *env, const struct rf_layout_disk *disk)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_uefi_entry_ensure(env->runner, disk, &error) == 0)
        return;
    rf_autofree char *cause = rf_error_text(error);
    rf_emit_message(env->events, RF_PROGRESS,
                    "warning: cannot add a UEFI boot entry for disk %u: %s. If the server does not boot, select "
                    "\\EFI\\BOOT\\BOOTX64.EFI on that disk in the firmware setup",
                    disk->member, cause);
}

/* An installation may have been interrupted between a disk's commit mark and its flag. */
static void ensure_flag(struct rf_step_env *env, const struct rf_layout_disk *disk)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_bootable_flag(disk, &error) == 0)
        return;
    rf_autofree char *cause = rf_error_text(error);
    rf_emit_message(env->events, RF_PROGRESS, "warning: cannot set the BIOS boot flag: %s; check the disk", cause);
}

/* A fresh inventory: the run may have just made a disk bootable. */
static void for_boot_disks(struct rf_step_env *env, const rf_profile *profile,
                           void (*ensure)(struct rf_step_env *, const struct rf_layout_disk *))
{
    rf_autoproblems rf_problems problems = {0}; /* the plan has reported them */
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autolayout rf_layout *layout = rf_layout_present(profile, machine, &problems);
    for (size_t i = 0; layout && i < layout->disks_count && i < ENTRIES_MAX; i++)
        if (layout->disks[i].committed && strncmp(layout->disks[i].name, "loop", 4) != 0) /* unknown to firmware */
            ensure(env, &layout->disks[i]);
}

void rf_boot_upkeep(struct rf_step_env *env, const rf_profile *profile, enum rf_environment environment)
{
    update_masks(env);
    if (environment != RF_ENV_OTHER && rf_exists("/sys/firmware/efi/efivars"))
        for_boot_disks(env, profile, ensure_entry);
    else if (environment == RF_ENV_LIVE && !rf_exists("/sys/firmware/efi"))
        for_boot_disks(env, profile, ensure_flag);
}
