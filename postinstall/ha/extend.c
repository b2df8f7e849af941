/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/extend.h"

#include "base/core/memory.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/ha/cib.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/power.h"
#include "postinstall/ha/replicas.h"
#include "postinstall/ha/volume.h"

enum { SHUTDOWN_SECONDS = 300 };

/* The DRBD agent's monitor would demote a node with a blank volume. Maintenance mode cancels the monitors. */
static int set_maintenance(rf_runner *runner, const struct rf_replica *replica, bool on, rf_error **err)
{
    rf_autofree char *id = rf_format(RF_CIB_DISK, replica->volume);
    if (rf_run_argv(runner,
                    RF_ARGV("crm_resource", "--resource", id, "--meta", "--set-parameter", "maintenance",
                            "--parameter-value", on ? "true" : "false"),
                    err) < 0)
        return -1;
    if (on) /* times out if another resource keeps Pacemaker busy; the monitors are gone by then */
        rf_run_argv(runner, RF_ARGV("crm_resource", "--wait", "--timeout", "45s"), NULL);
    return 0;
}

int rf_ha_extend_end(rf_runner *runner, const struct rf_replica *replica, rf_error **err)
{
    return replica->adding ? set_maintenance(runner, replica, false, err) : 0;
}

static struct rf_replica with_new_disks(struct rf_replica replica, const struct rf_node_guest *guest)
{
    for (; replica.disks < rf_guest_disk_count(guest); replica.disks++)
        replica.sizes[replica.disks] = rf_volume_size(rf_guest_disk_bytes(guest, replica.disks), 0, 0);
    return replica;
}

static int begin(struct rf_ha *ha, const struct rf_node_guest *guest, const struct rf_replica *replica, rf_error **err)
{
    const struct rf_drbd_state state = rf_drbd_replica_state(replica);
    const struct rf_replica larger = with_new_disks(*replica, guest);
    if (!rf_drbd_primary(&state) || !rf_drbd_in_sync(&state))
        return rf_fail(err, RF_FAILED, "both replicas must be in sync; see `richtfest status`");
    if (rf_replicas_reserve(ha, &larger, err) < 0)
        return -1;
    rf_step_note(ha->env, "shutting %s down to add disk %zu", guest->asked->name, replica->disks + 1);
    return rf_ha_stop(ha, guest->asked->name, json_pack("{s:I}", "adding", (json_int_t)replica->disks),
                      SHUTDOWN_SECONDS, err);
}

/* The guest is defined with these volumes only after the bundle has recorded them as formatted. A disk that has left
 * the profile in the meantime gets the smallest image. */
static int format(const struct rf_ha *ha, const struct rf_node_guest *guest, const struct rf_replica *replica,
                  rf_error **err)
{
    for (size_t i = replica->adding; i < replica->disks; i++) {
        rf_autofree char *device = rf_replica_device(replica, i);
        const uint64_t bytes = i < rf_guest_disk_count(guest) ? rf_guest_disk_bytes(guest, i) : RF_MIB;
        if (rf_disk_create_empty(ha->env->runner, device, bytes, err) < 0)
            return -1;
        rf_step_note(ha->env, "created disk %zu of %s empty; partition and format it in the guest", i + 1,
                     replica->guest);
    }
    return 0;
}

static int add_volumes(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    struct rf_replica replica;
    if (rf_ha_find(ha, guest->asked->name, &replica, err) < 0)
        return -1;
    const struct rf_replica larger = with_new_disks(replica, guest);
    if (replica.adding == larger.disks)
        return rf_ha_extend_end(runner, &replica, err);
    if (set_maintenance(runner, &replica, true, err) < 0 ||
        rf_ha_change(ha, &replica, rf_replica_sizes(&larger), err) < 0 ||
        rf_ha_find(ha, guest->asked->name, &replica, err) < 0 || rf_replicas_bring_up(ha, &replica, err) < 0 ||
        rf_drbd_declare_equal(runner, &replica, replica.adding, err) < 0)
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(replica.minor);
    if (rf_drbd_peer_primary(&state))
        return rf_ha_extend_end(runner, &replica, err) < 0
                   ? -1
                   : rf_fail(err, RF_FAILED, "the other replica has become primary, so its node continues");
    if (rf_drbdadm(runner, "primary", NULL, replica.volume, err) < 0 || format(ha, guest, &replica, err) < 0 ||
        rf_ha_change(ha, &replica, json_pack("{s:I}", "adding", (json_int_t)replica.disks), err) < 0)
        return -1;
    return rf_ha_extend_end(runner, &replica, err);
}

int rf_ha_extend(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err)
{
    struct rf_replica replica;
    if (rf_ha_find(ha, guest->asked->name, &replica, err) < 0 ||
        (!replica.adding && begin(ha, guest, &replica, err) < 0) || add_volumes(ha, guest, err) < 0)
        return rf_wrap(err, "cannot add a disk to the replicas of %s", guest->asked->name);
    return 0;
}
