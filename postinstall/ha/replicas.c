/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/replicas.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/stack.h"
#include "postinstall/ha/volume.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"

enum { PREPARE_SECONDS = 600, SECTOR = 512 };

enum mode {
    MODE_KEEP,    /* touches only a running resource: Pacemaker starts it */
    MODE_FRESH,   /* discards the content, and brings the resource up */
    MODE_UP,      /* brings the resource up */
    MODE_RESERVE, /* allocates the storage, and leaves the resource alone */
};
static const char *const mode_keys[] = {[MODE_FRESH] = "fresh", [MODE_UP] = "up", [MODE_RESERVE] = "reserve"};

static int ensure_storage(rf_runner *runner, const struct rf_replica *replica, bool fresh, rf_error **err)
{
    if (fresh && rf_drbd_down(runner, replica->volume, err) < 0)
        return -1;
    for (size_t i = 0; i < replica->disks; i++) {
        rf_autofree char *name = rf_volume_name(replica->volume, i);
        if ((fresh && rf_volume_reset(runner, name, err) < 0) ||
            rf_volume_ensure(runner, name, replica->sizes[i], err) < 0)
            return -1;
    }
    return 0;
}

static int prepare(const rf_cluster *cluster, rf_runner *runner, const struct rf_replica *replica, uint64_t bandwidth,
                   enum mode mode, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_ha_lock("volume", replica->volume, &lock, err) < 0 ||
        (!rf_exists("/proc/drbd") && rf_run_argv(runner, RF_ARGV("modprobe", "drbd"), err) < 0) ||
        ensure_storage(runner, replica, mode == MODE_FRESH, err) < 0)
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(replica->minor);
    /* Disks are never removed from a running resource, so this view of the bundle is out of date. */
    if (mode == MODE_RESERVE || state.volumes > replica->disks)
        return 0;
    rf_autofree char *path = rf_drbd_config_path(replica->volume);
    rf_autofree char *config = rf_drbd_config(cluster, replica, rf_drbd_rate(cluster, bandwidth, rf_drbd_resyncs()));
    const bool changed = config && !rf_config_file_is("", path, config);
    if (changed && rf_config_file_set("", path, config, 0644, err) < 0)
        return -1;
    const bool outdated =
        state.volumes && (changed || state.volumes < replica->disks || rf_same(state.connection, "StandAlone"));
    if (mode == MODE_KEEP && (!outdated || replica->state == RF_REPLICA_ENABLING))
        return 0;
    return rf_drbdadm(runner, "adjust", NULL, replica->volume, err);
}

static int prepare_here(const struct rf_ha *ha, const struct rf_replica *replica, enum mode mode, rf_error **err)
{
    return prepare(ha->cluster, ha->env->runner, replica, ha->model->profile->cluster.bandwidth, mode, err);
}

static int drop_originals(const struct rf_replica *replica, rf_error **err)
{
    const struct rf_drbd_state state = rf_drbd_replica_state(replica);
    return replica->state == RF_REPLICA_ACTIVE && rf_drbd_in_sync(&state) ? rf_ha_remove_originals(replica->volume, err)
                                                                          : 0;
}

int rf_replicas_prepare(const struct rf_ha *ha, rf_error **err)
{
    struct rf_replica replica;
    int result = 0;
    for (size_t cursor = 0; rf_replica_next(ha->cluster, &cursor, &replica);)
        if (rf_replica_peer(&replica, ha->cluster->self->id) &&
            (prepare_here(ha, &replica, MODE_KEEP, result < 0 ? NULL : err) < 0 ||
             drop_originals(&replica, result < 0 ? NULL : err) < 0))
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

/* A restore or deletion on the other node has taken the guest, whose definition here points to the retired volume. */
static int forget_guest(const struct rf_ha *ha, const char *name, rf_error **err)
{
    if (!name || rf_same(rf_cluster_placement(ha->cluster, name), ha->cluster->self->id) ||
        rf_cluster_entry(ha->cluster, name).move || rf_domain_process(name))
        return 0;
    return rf_definition_forget(ha->model->libvirt, name, err);
}

/* The configuration file goes last, and marks the work as unfinished. */
static int purge(const struct rf_ha *ha, const char *volume, const json_t *retired, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    rf_autofree char *config = rf_drbd_config_path(volume);
    const bool keep = json_object_get(json_object_get(retired, "keep"), ha->cluster->self->id);
    if ((keep || !rf_volume_present(volume)) && !rf_exists(config))
        return 0;
    if (leave_pacemaker(runner, volume, err) < 0 || rf_drbd_down(runner, volume, err) < 0 ||
        forget_guest(ha, rf_json_string(retired, "guest"), err) < 0 ||
        (!keep && (rf_ha_remove_originals(volume, err) < 0 || rf_volume_delete(runner, volume, err) < 0)))
        return rf_wrap(err, "cannot delete replica %s", volume);
    return rf_remove_file(config, err);
}

int rf_replicas_purge(const struct rf_ha *ha, rf_error **err)
{
    const char *volume;
    json_t *retired;
    int result = 0;
    json_object_foreach((json_t *)rf_cluster_setting(ha->cluster, RF_HA_RETIRED), volume, retired)
    {
        if (purge(ha, volume, retired, result < 0 ? NULL : err) < 0)
            result = -1;
    }
    return result;
}

static int prepare_both(const struct rf_ha *ha, const struct rf_replica *replica, enum mode mode, rf_error **err)
{
    const char *id = rf_replica_peer(replica, ha->cluster->self->id);
    const struct rf_cluster_member *peer = rf_cluster_member(ha->cluster, id);
    rf_autojson json_t *args = json_pack("{s:s,s:s,s:I}", "guest", replica->guest, "volume", replica->volume,
                                         "bandwidth", (json_int_t)ha->model->profile->cluster.bandwidth);
    json_object_update_new(args, rf_replica_sizes(replica));
    if (mode_keys[mode])
        json_object_set_new(args, mode_keys[mode], json_true());
    if (!peer)
        return rf_fail(err, RF_FAILED, "the second replica of %s is not on a member", replica->guest);
    if (prepare_here(ha, replica, mode, err) < 0)
        return -1;
    return rf_rpc(ha->cluster, ha->env->runner, peer, &(struct rf_rpc_call){"ha-prepare", args, PREPARE_SECONDS}, NULL,
                  err);
}

int rf_replicas_create(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    return prepare_both(ha, replica, MODE_FRESH, err);
}

int rf_replicas_reserve(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    return prepare_both(ha, replica, MODE_RESERVE, err);
}

int rf_replicas_bring_up(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    return prepare_both(ha, replica, MODE_UP, err);
}

static enum mode requested_mode(const json_t *args)
{
    for (enum mode mode = MODE_FRESH; mode < RF_COUNT(mode_keys); mode++)
        if (rf_json_true(args, mode_keys[mode]))
            return mode;
    return MODE_KEEP;
}

/* Takes the sizes from the request, if it agrees with the bundle in everything else. */
static bool read_request(const struct rf_rpc_request *request, enum mode mode, struct rf_replica *ret_replica)
{
    const char *name = rf_json_string(request->args, "guest");
    if (!name || !rf_replica_find(request->cluster, name, ret_replica))
        return false;
    const size_t recorded = ret_replica->disks;
    rf_replica_read_sizes(ret_replica, request->args);
    for (size_t i = 0; i < ret_replica->disks; i++)
        if ((json_int_t)ret_replica->sizes[i] <= 0)
            return false;
    return rf_same(ret_replica->volume, rf_json_string(request->args, "volume")) &&
           rf_replica_peer(ret_replica, request->cluster->self->id) &&
           (mode == MODE_RESERVE || ret_replica->disks == recorded) &&
           (mode != MODE_FRESH || ret_replica->state == RF_REPLICA_ENABLING);
}

int rf_verb_ha_prepare(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    const enum mode mode = requested_mode(request->args);
    struct rf_replica replica;
    if (!read_request(request, mode, &replica))
        return rf_fail(err, RF_FAILED, "this node's bundle does not match the request; try again");
    return prepare(request->cluster, request->runner, &replica,
                   (uint64_t)rf_json_integer(request->args, "bandwidth", 0), mode, err);
}

static uint64_t device_size(const struct rf_replica *replica, size_t index)
{
    rf_autofree char *path = rf_format("/sys/block/drbd%u/size", rf_replica_minor(replica, index));
    rf_autofree char *sectors = rf_read_line(path);
    return sectors ? strtoull(sectors, NULL, 10) * SECTOR : 0;
}

/* The size is recorded before DRBD uses it, so that a rebuilt replica is never too small. qcow2 reads nothing that it
 * has not written, so the new space needs no synchronization. */
static int grow_disk(const struct rf_ha *ha, struct rf_replica *replica, size_t index, rf_error **err)
{
    rf_libvirt *libvirt = ha->model->libvirt;
    rf_autofree char *device = rf_replica_device(replica, index);
    struct rf_disk_usage usage;
    struct rf_replica larger = *replica;
    const int attached = rf_domain_disk_usage(libvirt, replica->guest, device, &usage, err);
    if (attached <= 0)
        return attached;
    const uint64_t memory = index ? 0 : usage.memory;
    if (rf_volume_short(replica->sizes[index], usage.capacity, memory, usage.allocated))
        larger.sizes[index] = rf_volume_size(usage.capacity, memory, usage.allocated);
    if (device_size(replica, index) >= larger.sizes[index])
        return 0;
    if (prepare_both(ha, &larger, MODE_KEEP, err) < 0 || rf_ha_change(ha, replica, rf_replica_sizes(&larger), err) < 0)
        return -1;
    *replica = larger;
    if (rf_run_argv(ha->env->runner, RF_ARGV("drbdsetup", "resize", device, "--assume-clean"), err) < 0)
        return -1;
    return usage.full ? rf_domain_resume(libvirt, replica->guest, err) : 0;
}

/* A disk that cannot grow does not hold up the others. */
static void grow(const struct rf_ha *ha, struct rf_replica replica, rf_error **err)
{
    for (size_t i = 0; i < replica.disks; i++)
        grow_disk(ha, &replica, i, *err ? NULL : err);
}

static char *problem_path(const char *volume)
{
    return rf_format(RF_HA_RUN "/%s.growth", volume);
}

int rf_replicas_grow(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autoerror rf_error *why = NULL;
    grow(ha, *replica, &why);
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
