/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/pool/zfs.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/argv.h"
#include "base/tools/pool_mount.h"
#include "base/tools/zpool.h"
#include "profiles/schema/level.h"

#include <string.h>

enum { COMPILE_SECONDS = 3 * 3600 };

static const char *const vdev_types[] = {[RF_LEVEL_SINGLE] = NULL,
                                         [RF_LEVEL_RAID1] = "mirror",
                                         [RF_LEVEL_RAID10] = "mirror",
                                         [RF_LEVEL_RAID5] = "raidz1",
                                         [RF_LEVEL_RAID6] = "raidz2"};

static enum rf_probe module_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env, (void)arg, (void)err;
    return rf_exists("/sys/module/zfs") ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int module_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV(RF_ZFS_MODULE, "load"), .seconds = COMPILE_SECONDS};
    (void)arg;
    if (!rf_exists("/var/lib/dpkg/info/zfs-dkms.list"))
        return rf_fail(err, RF_FAILED, "this node has no ZFS; deploy an ISO from 'richtfest image build --with zfs'");
    return rf_run(env->runner, &command, &result, err);
}

/* No disk has its mark yet, so it starts over. A record is as large as a cluster of qcow2. */
static int create_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_disk_pool *pool = arg;
    const rf_layout *layout = pool->wanted;
    const size_t width = pool->asked->level == RF_LEVEL_RAID10 ? 2 : layout->disks_count;
    rf_autofree char *imported = rf_zpool_state(pool->asked->name);
    rf_autoargv struct rf_argv argv = {0};
    if (imported && rf_run_argv(env->runner, RF_ARGV("zpool", "export", layout->images.group), err) < 0)
        return -1;
    rf_argv_list(&argv, RF_ARGV("zpool", "create", "-f", "-oashift=12", "-oautotrim=on", "-ocachefile=none", "-mlegacy",
                                "-Ocompression=lz4", "-Orecordsize=64k", "-Oatime=off", "-Odirect=disabled",
                                layout->images.group));
    for (size_t i = 0; i < layout->disks_count; i++) {
        if (i % width == 0 && vdev_types[pool->asked->level])
            rf_argv_add(&argv, vdev_types[pool->asked->level]);
        rf_argv_add(&argv, rf_separate_device(&layout->disks[i]));
    }
    return rf_argv_run(env->runner, &argv, RF_PATIENT_SECONDS, err);
}

/* Only its own disks are searched, so -f just accepts the host ID of another boot environment. */
int rf_zfs_mount(struct rf_step_env *env, const char *pool, const rf_layout *layout, rf_error **err)
{
    rf_autofree char *imported = rf_zpool_state(pool),
                     *scrub = rf_format("zfs-scrub-monthly@%s.timer", layout->images.group);
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("zpool", "import", "-f", "-N", "-ocachefile=none"));
    for (size_t i = 0; i < layout->disks_count; i++)
        rf_argv_list(&argv, RF_ARGV("-d", rf_separate_device(&layout->disks[i])));
    rf_argv_add(&argv, layout->images.group);
    if (!imported && rf_argv_run(env->runner, &argv, RF_PATIENT_SECONDS, err) < 0)
        return rf_wrap(err, "cannot import it (see " RF_DOCS "/how-to/pools.md#a-pool-does-not-start)");
    if (rf_run_argv(env->runner, RF_ARGV("systemctl", "start", "--no-block", scrub), err) < 0)
        return -1;
    return rf_pool_mount(env->runner, pool, "zfs", "noatime", layout->images.group, NULL, err);
}

static bool lists(const json_t *devices, const json_t *device)
{
    for (size_t i = 0; i < json_array_size(devices); i++)
        if (json_equal(json_array_get(devices, i), device))
            return true;
    return false;
}

json_t *rf_zfs_in_sync(const char *pool, const json_t *before)
{
    rf_autojson json_t *status = rf_zpool_status(pool, NULL);
    json_t *devices = json_array(), *vdev;
    const char *name;
    json_object_foreach(json_object_get(status, "vdevs"), name, vdev)
    {
        if (rf_json_is(vdev, "state", "ONLINE") &&
            (!before || !rf_zpool_resilvers(status) || lists(before, json_object_get(vdev, "path"))))
            json_array_append(devices, json_object_get(vdev, "path"));
    }
    return devices;
}

/* A disk that is being replaced is listed with its successor. */
static bool has_shape(const json_t *status, const struct rf_pool *pool)
{
    const char *name, *type = vdev_types[pool->level];
    unsigned disks = 0, groups = 0;
    json_t *vdev;
    json_object_foreach(json_object_get(status, "vdevs"), name, vdev)
    {
        disks += rf_json_is(vdev, "vdev_type", "disk") && rf_json_is(vdev, "class", "normal");
        disks -= rf_json_is(vdev, "vdev_type", "replacing");
        groups += type && rf_starts_with(name, type);
    }
    return disks == pool->count && groups == (pool->level == RF_LEVEL_RAID10 ? disks / 2 : type != NULL);
}

static enum rf_probe shape_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_pool *pool = ((const struct rf_disk_pool *)arg)->asked;
    rf_autojson json_t *status = rf_zpool_status(pool->name, err);
    (void)env;
    if (status && has_shape(status, pool))
        return RF_PROBE_DONE;
    if (status)
        rf_fail(err, RF_FAILED,
                "the zpool is not a %s of %u disks, and cannot be changed; restore `level` and `count`, and add "
                "another pool",
                rf_level_name(pool->level), pool->count);
    return RF_PROBE_ERROR;
}

/* QEMU opens images with O_DIRECT. If ZFS honours that, reads bypass its cache, and a write fails if the guest changes
 * its buffer meanwhile. */
static enum rf_probe cached_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_layout *layout = arg;
    rf_autofree char *value = NULL;
    if (rf_run_output(env->runner, RF_ARGV("zfs", "get", "-Hovalue", "direct", layout->images.group), &value, err) < 0)
        return RF_PROBE_ERROR;
    return rf_starts_with(value, "disabled") ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int cached_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_layout *layout = arg;
    return rf_run_argv(env->runner, RF_ARGV("zfs", "set", "direct=disabled", layout->images.group), err);
}

static const char *pool_of(const struct rf_layout_disk *disk)
{
    return strrchr(disk->node_id, '/') + 1;
}

/* NULL if the disk is online, or not in the zpool. */
static const json_t *lost_vdev(const json_t *status, const struct rf_layout_disk *disk)
{
    const char *name;
    json_t *vdev;
    json_object_foreach(json_object_get(status, "vdevs"), name, vdev)
    {
        if (rf_json_is(vdev, "path", rf_separate_device(disk)) && !rf_json_is(vdev, "state", "ONLINE"))
            return vdev;
    }
    return NULL;
}

static int replace_apply(struct rf_step_env *env, const void *disk, rf_error **err)
{
    rf_autorunner rf_runner *patient = rf_runner_patient(env->runner);
    rf_autofree char *name = rf_format(RF_POOL_GROUP "%s", pool_of(disk));
    rf_autojson json_t *status = rf_zpool_status(pool_of(disk), err);
    const char *guid = rf_json_string(lost_vdev(status, disk), "guid"), *device = rf_separate_device(disk);
    if (!guid)
        return status ? 0 : -1;
    /* A disk whose table was wiped still has the pool's labels, and ZFS would refuse it. */
    if (rf_run_argv(patient, RF_ARGV("wipefs", "--all", "--quiet", device), err) < 0)
        return -1;
    return rf_run_argv(patient, RF_ARGV("zpool", "replace", "-f", name, guid, device), err);
}

/* A disk that ZFS has faulted for its errors, or that an admin has taken offline, stays out. */
static bool has_returned(const json_t *status, const struct rf_layout_disk *disk)
{
    const json_t *vdev = disk->committed ? lost_vdev(status, disk) : NULL;
    return vdev && !rf_json_is(vdev, "state", "FAULTED") && !rf_json_is(vdev, "state", "OFFLINE");
}

/* An idle pool does not notice a lost disk, and keeps its device open. */
static int notice_losses(struct rf_step_env *env, const rf_layout *layout, rf_error **err)
{
    unsigned marked = 0;
    for (size_t i = 0; i < layout->disks_count; i++)
        marked += layout->disks[i].committed;
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("zpool", "reopen", "-n", layout->images.group),
                                       .may_hang = true};
    return marked < layout->data.raid_disks ? rf_run(env->runner, &command, &result, err) : 0;
}

static int online_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_layout *layout = arg;
    int result = rf_separate_unlock(env, layout, NULL, err);
    result |= notice_losses(env, layout, result ? NULL : err);
    rf_autojson json_t *status = rf_zpool_status(pool_of(layout->disks), NULL);
    for (size_t i = 0; i < layout->disks_count; i++)
        if (has_returned(status, &layout->disks[i]))
            result |= rf_run_argv(
                env->runner, RF_ARGV("zpool", "online", layout->images.group, rf_separate_device(&layout->disks[i])),
                result ? NULL : err);
    return result;
}

const struct rf_step_ops rf_step_zfs_module = {"zfs-module", module_probe, module_apply, NULL};
const struct rf_step_ops rf_step_zfs_create = {.name = "zpool", .apply = create_apply};
const struct rf_step_ops rf_step_zfs_shape = {.name = "zpool-shape", .probe = shape_probe};
const struct rf_step_ops rf_step_zfs_replace = {.name = "zpool-replace", .apply = replace_apply};
const struct rf_step_ops rf_step_zfs_online = {.name = "zpool-online", .apply = online_apply};
const struct rf_step_ops rf_step_zfs_cached = {"zfs-direct-io", cached_probe, cached_apply, NULL};
