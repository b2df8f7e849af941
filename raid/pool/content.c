/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/pool/content.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/tools/pool_mount.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/filesystem.h"
#include "raid/volume/lvm.h"
#include "raid/volume/steps.h"

#include <string.h>
#include <sys/stat.h>

static int require_filesystem(const rf_layout *layout, const char *device, rf_error **err)
{
    struct rf_signature *list = NULL;
    size_t count = 0;
    bool complete = false;
    if (rf_signatures_of(device, &list, &count, err) < 0)
        return -1;
    const bool ours = rf_filesystem_ours(&layout->filesystems[0], list, count, &complete);
    rf_signatures_free(list, count);
    return ours ? 0 : rf_fail(err, RF_BAD_MACHINE, "%s has lost its file system, and was not written", device);
}

static int mount_xfs(struct rf_step_env *env, const char *pool, const rf_layout *layout, const char *device,
                     rf_error **err)
{
    rf_autofree char *place = rf_format(RF_POOLS_DIR "/%s", pool);
    struct stat mounted, wanted;
    if (require_filesystem(layout, device, err) < 0 ||
        rf_pool_mount(env->runner, pool, "xfs", "noatime", device, NULL, err) < 0)
        return -1;
    if (stat(place, &mounted) < 0 || stat(device, &wanted) < 0 || mounted.st_dev != wanted.st_rdev)
        return rf_fail(err, RF_FAILED, "another file system is mounted on %s; unmount it", place);
    return 0;
}

static void create_xfs(const rf_layout *layout, rf_plan *plan)
{
    rf_plan_add(plan, &rf_step_filesystem, &layout->filesystems[0], RF_PHASE_NODE, "filesystem",
                "Create the file system (xfs)");
}

static void grow_xfs(const rf_layout *layout, rf_plan *plan)
{
    rf_plan_add(plan, &rf_step_grow_filesystem, &layout->filesystems[0], RF_PHASE_NODE, "grow/filesystem",
                "Grow the file system")
        ->done = true;
}

/* LVM checks the thin pool's metadata first. */
static int mount_thin(struct rf_step_env *env, const char *pool, const rf_layout *layout, const char *device,
                      rf_error **err)
{
    rf_autorunner rf_runner *patient = rf_runner_patient(env->runner);
    if (rf_run_argv(patient,
                    RF_ARGV("vgchange", "--devices", device, "--activate=y", "--monitor=n", layout->images.group),
                    err) < 0)
        return rf_wrap(err, "cannot activate its thin pool");
    return rf_pool_mount_links(env->runner, pool, err);
}

static enum rf_probe thin_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_volume *thin = arg;
    rf_autofree char *name = rf_format("%s/%s", thin->group, thin->name);
    rf_autoanswer struct rf_lvm_answer answer = {0};
    if (rf_lvm_report(env, RF_ARGV("lvs", "--devices", thin->physical, "--noheadings", "--options=segtype", name),
                      &answer, err) < 0)
        return RF_PROBE_ERROR;
    return strcmp(answer.text, "thin-pool") == 0 ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* No disk has its mark yet, so it starts over. A full pool must fail writes at once: QEMU then pauses the guest. The
 * largest metadata volume addresses 126 TiB of these chunks. */
static int thin_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_volume *thin = arg;
    const char *device = thin->physical;
    rf_autorunner rf_runner *patient = rf_runner_patient(env->runner);
    rf_autofree char *extents = rf_format("--extents=%u%%VG", thin->percent);
    rf_run_argv(patient, RF_ARGV("vgremove", "--devices", device, "--force", thin->group), NULL);
    if (rf_run_argv(patient, RF_ARGV("wipefs", "--all", device), err) < 0 ||
        rf_run_argv(patient, RF_ARGV("vgcreate", "--devices", device, "--setautoactivation=n", thin->group, device),
                    err) < 0)
        return -1;
    return rf_run_argv(patient,
                       RF_ARGV("lvcreate", "--devices", device, "--yes", "--type=thin-pool", "--monitor=n", "--zero=y",
                               "--config=activation/error_when_full=1", "--chunksize=512k", extents, "--name",
                               thin->name, thin->group),
                       err);
}

static void create_thin(const rf_layout *layout, rf_plan *plan)
{
    static const struct rf_step_ops ops = {"thin-pool", thin_probe, thin_apply, NULL};
    rf_plan_add(plan, &ops, &layout->images, RF_PHASE_NODE, "thin-pool", "Create the thin pool (LVM)");
}

static void grow_thin(const rf_layout *layout, rf_plan *plan)
{
    rf_plan_add(plan, &rf_step_grow_group, &layout->images, RF_PHASE_NODE, "grow/group", "Grow the volume group")
        ->done = true;
    rf_plan_add(plan, &rf_step_grow_volume, &layout->images, RF_PHASE_NODE, "grow/thin-pool", "Grow the thin pool")
        ->done = true;
}

const struct rf_pool_content *rf_pool_content(const struct rf_pool *pool)
{
    static const struct rf_pool_content kinds[] = {
        [RF_POOL_XFS] = {create_xfs, grow_xfs, mount_xfs},
        [RF_POOL_LVM_THIN] = {create_thin, grow_thin, mount_thin},
    };
    return &kinds[pool->kind];
}
