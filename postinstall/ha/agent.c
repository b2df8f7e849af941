/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/agent.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/cib.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pooled.h"
#include "postinstall/ha/record.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/operation_record.h"

#include <signal.h>

enum { LIBVIRT_SECONDS = 60, KILL_SECONDS = 30 };

int rf_agent_define(rf_libvirt *libvirt, const struct rf_replica *replica, const char *self, rf_error **err)
{
    const char *name = replica->guest;
    struct rf_domain_status status;
    if (rf_domain_status(libvirt, name, &status, err) < 0)
        return -1;
    if (status.defined && (status.active || replica->moving || rf_same(replica->host, self)))
        return 0;
    return rf_definition_restore(libvirt, "", name, err);
}

/* Its disks may be from two times. Paused, it writes nothing, and the rollback can be repeated on this node. */
static int boot_unless_half_reverted(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autojson json_t *record = rf_claim_interrupted(&(rf_node_model){.root = (char *)""}, name);
    return (rf_operation_of(record) == RF_OP_ROLLBACK ? rf_domain_boot_paused : rf_domain_boot)(libvirt, name, err);
}

static int boot_from_pool(rf_libvirt *libvirt, const struct rf_replica *replica, rf_error **err)
{
    const rf_node_model node = {.root = (char *)""};
    if (rf_pooled_take(libvirt, replica, err) < 0 || rf_disk_deletion_refuse(&node, replica->guest, err) < 0 ||
        rf_agent_define(libvirt, replica, replica->host, err) < 0)
        return -1;
    rf_disk_replacement_detect(&node, replica->guest, true);
    return boot_unless_half_reverted(libvirt, replica->guest, err);
}

static int boot(const char *name, unsigned minor, rf_error **err)
{
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, LIBVIRT_SECONDS);
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    struct rf_replica replica;
    if (!cluster)
        return -1;
    if (!rf_replica_find(cluster, name, &replica) || replica.minor != minor)
        return rf_fail(err, RF_FAILED, "the bundle does not assign /dev/drbd%u to it", minor);
    if (replica.pool)
        return boot_from_pool(libvirt, &replica, err);
    const struct rf_drbd_state state = rf_drbd_state(minor);
    if (!rf_drbd_primary(&state) || rf_drbd_peer_primary(&state))
        return rf_fail(err, RF_FAILED, "/dev/drbd%u is not primary on this node alone", minor);
    if (rf_agent_define(libvirt, &replica, cluster->self->id, err) < 0 ||
        rf_domain_set_disks(libvirt, &replica, true, err) < 0)
        return -1;
    return boot_unless_half_reverted(libvirt, name, err);
}

int rf_agent_start(rf_runner *runner, const char *name, unsigned minor, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_ha_lock("domain", name, &lock, err) < 0)
        return -1;
    if (rf_domain_process(name))
        return 0;
    if (boot(name, minor, err) < 0)
        return rf_wrap(err, "guest %s is not started", name);
    rf_record_mark_running(name);
    /* If this fails, the next `cluster sync` records the placement. */
    rf_run_argv(runner, RF_ARGV("systemd-run", "--quiet", "--collect", "--no-block", "richtfest", "ha", "follow"),
                NULL);
    return 0;
}

static int end_qemu(const char *name, rf_error **err)
{
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, KILL_SECONDS);
    struct rf_domain_status status;
    if (!rf_domain_process(name))
        return 0;
    if (rf_domain_status(libvirt, name, &status, NULL) == 0) {
        if (status.running)
            rf_domain_shut_down(libvirt, name, RF_HA_SHUTDOWN_SECONDS, NULL);
        rf_domain_kill(libvirt, name, NULL);
    }
    const double deadline = rf_now() + KILL_SECONDS;
    do {
        const pid_t qemu = rf_domain_process(name);
        if (!qemu)
            return 0;
        kill(qemu, SIGKILL);
    } while (rf_ha_pause(deadline));
    return rf_fail(err, RF_FAILED, "the QEMU process of guest %s does not end", name);
}

int rf_agent_stop(rf_runner *runner, const char *name, rf_error **err)
{
    if (rf_domain_process(name))
        rf_record_mark_running(name);
    if (end_qemu(name, err) < 0)
        return -1;
    rf_record_publish_last(runner, name);
    return 0;
}

bool rf_agent_monitor(rf_runner *runner, const char *name)
{
    if (rf_agent_held(name))
        return true;
    if (!rf_domain_process(name))
        return false;
    rf_record_watch(runner, name);
    return true;
}

bool rf_agent_held(const char *name)
{
    rf_autolock struct rf_lock lock = {0};
    return rf_ha_try_lock("hold", name, &lock, NULL) == 0;
}

int rf_agent_hold(const char *name, struct rf_lock *ret_lock, rf_error **err)
{
    return rf_ha_lock("hold", name, ret_lock, err);
}
