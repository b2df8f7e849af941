/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/fill.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/run/step.h"
#include "raid/array/array.h"
#include "raid/disk/arrays.h"
#include "raid/disk/grub_mask.h"
#include "raid/inventory/inventory.h"

#include <string.h>

enum { SECTOR = 512, PAUSE_US = 500000 };

struct fill {
    const char *sysroot;
    unsigned patience;
};

/* The kernel's Documentation/admin-guide/md.rst names the attributes. */
bool rf_fill_pending(const char *sysroot)
{
    rf_autofree char *action = rf_array_attribute(sysroot, "system", "md/sync_action");
    return action && strcmp(action, "recover") == 0;
}

static void tell(const char *sysroot, const char *name, const char *action)
{
    rf_autofree char *array = rf_sys_link(sysroot, "/dev/md/%s", name);
    if (array)
        rf_array_set(sysroot, array, "sync_action", action);
}

void rf_fill_hold(const char *sysroot)
{
    tell(sysroot, "data", "frozen");
    tell(sysroot, "system", "frozen");
}

/* Sectors that are filled; 0 while it waits for its turn. */
static uint64_t say_progress(struct rf_step_env *env, const char *sysroot)
{
    rf_autofree char *completed = rf_array_attribute(sysroot, "system", "md/sync_completed");
    unsigned long long done = 0, total = 0;
    if (completed && sscanf(completed, "%llu / %llu", &done, &total) == 2)
        rf_step_progress(env, done * SECTOR, total * SECTOR, "bytes");
    return done;
}

static int watch(struct rf_step_env *env, const struct fill *fill, rf_error **err)
{
    uint64_t before = 0;
    for (double moved = rf_now(); rf_fill_pending(fill->sysroot); usleep(PAUSE_US)) {
        const uint64_t done = say_progress(env, fill->sysroot);
        if (done != before)
            moved = rf_now();
        before = done;
        if (rf_now() - moved > fill->patience)
            return rf_fail(
                err, RF_FAILED,
                "the rebuild of array system has made no progress for %u s; remove the new disk, check it, and reboot",
                fill->patience);
    }
    return 0;
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct fill *fill = arg;
    tell(fill->sysroot, "data", "frozen");
    const int outcome = watch(env, fill, err);
    tell(fill->sysroot, "data", "idle");
    return outcome < 0 ? -1 : rf_grub_masks_update(fill->sysroot, err);
}

int rf_fill_wait(rf_events *events, const char *sysroot, unsigned patience, rf_error **err)
{
    static const struct rf_step_ops ops = {.name = "fill", .apply = apply};
    if (!rf_fill_pending(sysroot)) {
        rf_grub_masks_update(sysroot, NULL); /* a short rebuild may have just ended */
        return 0;
    }
    const struct fill fill = {sysroot, patience};
    struct rf_step_env env = {.events = events};
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_plan_add(plan, &ops, &fill, RF_PHASE_INSTALL, "fill/system", "Rebuild array system onto the added disk");
    return rf_plan_apply(plan, &env, &(struct rf_apply_options){.phase = RF_PHASE_INSTALL}, NULL, err);
}
