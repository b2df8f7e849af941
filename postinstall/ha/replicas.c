/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/replicas.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/stack.h"
#include "postinstall/ha/volume.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"

enum { PREPARE_SECONDS = 600, SECTOR = 512 };

/* `fresh` discards the content. Otherwise only a running resource is touched: Pacemaker starts it. */
static int prepare(const rf_cluster *cluster, rf_runner *runner, const struct rf_replica *replica, bool fresh,
                   rf_error **err)
{
    rf_autofree char *path = rf_drbd_config_path(replica->volume), *config = rf_drbd_config(cluster, replica);
    rf_autolock struct rf_lock lock = {0};
    if (rf_ha_lock("volume", replica->volume, &lock, err) < 0)
        return -1;
    if (!rf_exists("/proc/drbd") && rf_run_argv(runner, RF_ARGV("modprobe", "drbd"), err) < 0)
        return -1;
    if (fresh && (rf_drbd_down(runner, replica->volume, err) < 0 || rf_volume_reset(runner, replica->volume, err) < 0))
        return -1;
    const bool changed = config && !rf_config_file_is("", path, config);
    if (rf_volume_ensure(runner, replica->volume, replica->sizes[0], err) < 0 ||
        (changed && rf_config_file_set("", path, config, 0644, err) < 0))
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(replica->minor);
    const bool outdated = *state.role && (changed || rf_ha_same(state.connection, "StandAlone"));
    if (!fresh && (!outdated || replica->state == RF_REPLICA_ENABLING))
        return 0;
    return rf_drbdadm(runner, "adjust", NULL, replica->volume, err);
}

int rf_replicas_prepare(const struct rf_ha *ha, rf_error **err)
{
    struct rf_replica replica;
    int result = 0;
    for (size_t cursor = 0; rf_replica_next(ha->cluster, &cursor, &replica);)
        if (rf_replica_peer(&replica, ha->cluster->self->id) &&
            prepare(ha->cluster, ha->env->runner, &replica, false, result < 0 ? NULL : err) < 0)
            result = -1;
    return result;
}

/* Both nodes do this at the same time, so the other may have removed the objects first. */
static int leave_pacemaker(rf_runner *runner, const char *volume, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    rf_autofree char *disk = rf_format(RF_CIB_DISK, volume);
    if (!rf_unit_active(runner, RF_PACEMAKER_UNIT))
        return 0;
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    if (!rf_pacemaker_has(&pacemaker, disk) || rf_pacemaker_remove(runner, volume, NULL) == 0)
        return 0;
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    return rf_pacemaker_has(&pacemaker, disk) ? rf_pacemaker_remove(runner, volume, err) : 0;
}

static int purge(const struct rf_ha *ha, const char *volume, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    rf_autofree char *config = rf_drbd_config_path(volume), *original = rf_ha_original_path("", volume);
    if (!rf_volume_present(volume) && !rf_exists(config))
        return 0;
    if (leave_pacemaker(runner, volume, err) < 0 || rf_drbd_down(runner, volume, err) < 0 ||
        rf_remove_file(original, err) < 0 || rf_volume_delete(runner, volume, err) < 0)
        return rf_wrap(err, "cannot delete replica %s", volume);
    return rf_remove_file(config, err);
}

int rf_replicas_purge(const struct rf_ha *ha, rf_error **err)
{
    const char *volume;
    json_t *value;
    int result = 0;
    json_object_foreach((json_t *)rf_cluster_setting(ha->cluster, RF_HA_RETIRED), volume, value)
    {
        if (purge(ha, volume, result < 0 ? NULL : err) < 0)
            result = -1;
    }
    return result;
}

static int prepare_both(const struct rf_ha *ha, const struct rf_replica *replica, bool fresh, rf_error **err)
{
    const char *id = rf_replica_peer(replica, ha->cluster->self->id);
    const struct rf_cluster_member *peer = rf_cluster_member(ha->cluster, id);
    rf_autojson json_t *args = json_pack("{s:s,s:s,s:I,s:b}", "guest", replica->guest, "volume", replica->volume,
                                         "size", (json_int_t)replica->sizes[0], "fresh", fresh);
    if (!peer)
        return rf_fail(err, RF_FAILED, "the second replica of %s is not on a member", replica->guest);
    if (prepare(ha->cluster, ha->env->runner, replica, fresh, err) < 0)
        return -1;
    return rf_rpc(ha->cluster, ha->env->runner, peer, &(struct rf_rpc_call){"ha-prepare", args, PREPARE_SECONDS}, NULL,
                  err);
}

int rf_replicas_create(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    return prepare_both(ha, replica, true, err);
}

int rf_verb_ha_prepare(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    const char *name = rf_json_string(request->args, "guest");
    const bool fresh = json_is_true(json_object_get(request->args, "fresh"));
    const json_int_t size = rf_json_integer(request->args, "size", 0);
    struct rf_replica replica;
    if (!name || size <= 0 || !rf_replica_find(request->cluster, name, &replica) ||
        !rf_ha_same(replica.volume, rf_json_string(request->args, "volume")) ||
        !rf_replica_peer(&replica, request->cluster->self->id) || (fresh && replica.state != RF_REPLICA_ENABLING))
        return rf_fail(err, RF_FAILED, "this node's bundle does not match the request; try again");
    replica.sizes[0] = (uint64_t)size;
    return prepare(request->cluster, request->runner, &replica, fresh, err);
}

static uint64_t device_size(const struct rf_replica *replica)
{
    rf_autofree char *path = rf_format("/sys/block/drbd%u/size", replica->minor), *sectors = rf_read_line(path);
    return sectors ? strtoull(sectors, NULL, 10) * SECTOR : 0;
}

/* The size is recorded before DRBD uses it, so that a rebuilt replica is never too small. qcow2 reads nothing that it
 * has not written, so the new space needs no synchronization. */
static int grow(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_libvirt *libvirt = ha->model->libvirt;
    struct rf_disk_usage usage;
    struct rf_replica larger = *replica;
    rf_autofree char *device = rf_replica_device(replica, 0);
    if (rf_domain_disk_usage(libvirt, replica->guest, device, &usage, err) < 0)
        return -1;
    if (rf_volume_short(replica->sizes[0], usage.capacity, usage.memory, usage.allocated))
        larger.sizes[0] = rf_volume_size(usage.capacity, usage.memory, usage.allocated);
    if (device_size(replica) >= larger.sizes[0])
        return 0;
    if (prepare_both(ha, &larger, false, err) < 0 ||
        rf_ha_update_guest(ha->cluster, ha->env->runner, replica,
                           json_pack("{s:{s:I}}", "ha", "size", (json_int_t)larger.sizes[0]), false, err) < 0 ||
        rf_run_argv(ha->env->runner, RF_ARGV("drbdsetup", "resize", device, "--assume-clean"), err) < 0)
        return -1;
    return usage.full ? rf_domain_resume(libvirt, replica->guest, err) : 0;
}

static char *problem_path(const char *volume)
{
    return rf_format(RF_HA_RUN "/%s.growth", volume);
}

int rf_replicas_grow(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    grow(ha, replica, &why);
    rf_autofree char *path = problem_path(replica->volume), *text = rf_error_text(why);
    if (rf_config_file_set("", path, text, 0600, err) < 0)
        return -1;
    return why ? rf_fail(err, RF_FAILED, "cannot enlarge the replicas of %s: %s", replica->guest, text) : 0;
}

char *rf_replicas_growth_problem(const char *volume)
{
    rf_autofree char *path = problem_path(volume);
    return rf_read_line(path);
}
