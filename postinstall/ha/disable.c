/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/disable.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/qemu_img.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/pool_room.h"

#include <errno.h>
#include <inttypes.h>

enum { COPY_SECONDS = 24 * 3600 };

/* While the guest runs, this is an estimate and the check's verdict means nothing. */
static int image_end(rf_runner *runner, const char *device, uint64_t *ret_end, rf_error **err)
{
    const struct rf_command command = {
        .argv = RF_ARGV("qemu-img", "check", "--force-share", "--output=json", "-f", "qcow2", device),
        .seconds = COPY_SECONDS};
    rf_autoresult struct rf_result result = {0};
    if (rf_run_status(runner, &command, &result, err) < 0)
        return -1;
    rf_autojson json_t *report = json_loads(result.out, 0, NULL);
    *ret_end = (uint64_t)rf_json_integer(report, "image-end-offset", 0);
    return *ret_end ? 0 : rf_fail(err, RF_FAILED, "cannot read the image on %s: %s", device, result.err);
}

int rf_ha_image_bytes(rf_runner *runner, const struct rf_replica *replica, uint64_t *ret_bytes, rf_error **err)
{
    uint64_t total = 0, end;
    for (size_t i = 0; i < replica->disks; i++) {
        rf_autofree char *device = rf_replica_device(replica, i);
        if (image_end(runner, device, &end, err) < 0)
            return -1;
        total += end;
    }
    *ret_bytes = total;
    return 0;
}

/* Fails before the shutdown if the pool cannot take all disks. */
static int check_space(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    rf_autofree char *image = rf_image_path("", replica->guest, 0);
    uint64_t total;
    if (rf_ha_image_bytes(ha->env->runner, replica, &total, err) < 0)
        return -1;
    return rf_pool_need(ha->env, ha->model, image, total, &share, err);
}

static int stop_guest(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica->volume);
    if (replica->state == RF_REPLICA_ACTIVE && ((!replica->pool && check_space(ha, replica, err) < 0) ||
                                                rf_ha_set_state(ha, replica, RF_REPLICA_DISABLING, err) < 0))
        return -1;
    if (!replica->pool && rf_domain_process(replica->guest))
        rf_step_note(ha->env, "shutting %s down to copy its disk%s", replica->guest, replica->disks > 1 ? "s" : "");
    if (rf_ha_converge(ha->model, ha->env, err) < 0 || rf_pacemaker_stop(ha->env->runner, id, err) < 0)
        return -1;
    return rf_domain_process(replica->guest) ? rf_fail(err, RF_FAILED, "%s is still running", replica->guest) : 0;
}

/* The temporary file must not be rf_node_new_image_path, where an import has staged its disks by now. */
static int copy_back(const struct rf_ha *ha, const struct rf_replica *replica, size_t index, rf_error **err)
{
    rf_autofree char *device = rf_replica_device(replica, index), *image = rf_image_path("", replica->guest, index);
    rf_autotemporary char *temporary = rf_ha_original_path("", replica->volume, index);
    rf_autopoolshare struct rf_pool_share share = {0};
    uint64_t end;
    if (rf_remove_file(image, err) < 0 || rf_remove_file(temporary, err) < 0 ||
        image_end(ha->env->runner, device, &end, err) < 0 ||
        rf_pool_need(ha->env, ha->model, temporary, end, &share, err) < 0)
        return -1;
    rf_autofree char *source =
        rf_format("driver=raw,size=%" PRIu64 ",file.driver=host_device,file.filename=%s", end, device);
    const struct rf_command command = {
        .argv = RF_ARGV("qemu-img", "convert", "-p", "-O", "raw", "--image-opts", source, temporary),
        .seconds = COPY_SECONDS,
        .on_output = rf_qemu_img_progress,
        .data = ha->env};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(ha->env->runner, &command, &result, err) < 0 || rf_disk_flush(temporary, err) < 0)
        return -1;
    rf_image_identity_forget(image);
    if (rename(temporary, image) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", temporary);
    return rf_disk_flush(image, err);
}

int rf_ha_copy_back(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    struct rf_replica disabling = *replica;
    disabling.state = RF_REPLICA_DISABLING;
    int result = stop_guest(ha, replica, err);
    for (size_t i = 0; result == 0 && i < replica->disks; i++)
        result = copy_back(ha, replica, i, err);
    if (result < 0)
        return rf_wrap(err, "cannot copy the disks of %s back", replica->guest);
    if (!replica->pool && rf_domain_set_disks(ha->model->libvirt, replica, false, err) < 0)
        return -1;
    return rf_ha_retire(ha, &disabling, NULL, err);
}

int rf_ha_disable(struct rf_ha *ha, const char *name, rf_error **err)
{
    rf_libvirt *libvirt = ha->model->libvirt;
    struct rf_replica replica;
    if (!rf_replica_find(ha->cluster, name, &replica))
        return 0;
    if (replica.state == RF_REPLICA_ENABLING)
        return rf_ha_retire(ha, &replica, NULL, err) < 0 ? -1 : rf_ha_converge(ha->model, ha->env, err);
    const struct rf_drbd_state state = rf_drbd_state(replica.minor);
    if (!replica.pool && !rf_drbd_primary(&state))
        return rf_fail(err, RF_FAILED,
                       "cannot copy the disks of %s back: its replica on this node is not primary; if no replica is "
                       "usable, run `richtfest backup restore %s`",
                       name, name);
    if (rf_ha_copy_back(ha, &replica, err) < 0)
        return -1;
    const int purged = rf_ha_converge(ha->model, ha->env, err); /* Pacemaker forgets the guest before it starts */
    const bool stays_off = replica.shut_down && ha->model->unattended;
    return (stays_off ? rf_domain_mark_off : rf_domain_boot)(libvirt, name, purged < 0 ? NULL : err) < 0 ? -1 : purged;
}

/* Being primary once records that the peer is outdated; Pacemaker then promotes the replica as usual. */
int rf_ha_promote(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    const char *peer =
        rf_replica_in_use(model->cluster, name, &replica) ? rf_replica_peer(&replica, model->cluster->self->id) : NULL;
    if (!peer)
        return rf_fail(err, RF_BAD_MACHINE, "this node has no replica of %s", name);
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    const struct rf_drbd_state state = rf_drbd_state(replica.minor);
    rf_autofree char *fence = rf_format(RF_CIB_FENCE, replica.volume), *disk = rf_format(RF_CIB_DISK, replica.volume);
    if (rf_drbd_primary(&state))
        return rf_fail(err, RF_BAD_MACHINE, "the replica of %s on this node is already primary", name);
    if (!rf_pacemaker_quorate(&pacemaker) || !rf_pacemaker_down(&pacemaker, peer))
        return rf_fail(err, RF_BAD_MACHINE, "this node must have quorum, and %s must be off", peer);
    if (!rf_same(state.disk, "UpToDate") && !rf_same(state.disk, "Consistent") && !rf_same(state.disk, "Outdated"))
        return rf_fail(err, RF_BAD_MACHINE,
                       "the replica of %s on this node is incomplete; run `richtfest backup restore %s`", name, name);
    if (rf_pacemaker_remove_constraint(runner, fence, err) < 0)
        return -1;
    if (!rf_same(state.disk, "UpToDate") && (rf_drbdadm(runner, "primary", "--force", replica.volume, err) < 0 ||
                                             rf_drbdadm(runner, "secondary", NULL, replica.volume, err) < 0))
        return -1;
    return rf_run_argv(runner, RF_ARGV("crm_resource", "--refresh", "--resource", disk), err);
}
