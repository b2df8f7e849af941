/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moves a guest whose disks are in a shared pool, and stay there. */
#include "postinstall/ha/pooled.h"

#include "postinstall/move/source.h"
#include "postinstall/sharing/owner.h"

int rf_move_attach(const struct rf_move *move, enum rf_attach mode, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (!move->ops->pooled)
        return 0;
    return rf_owner_lock(move->name, &lock, err) < 0
               ? -1
               : rf_owner_attach(rf_move_text(move, "pool"), move->name, mode, err);
}

int rf_move_detach(const struct rf_move *move, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (!move->ops->pooled || rf_move_placed(move, move->cluster->self->id))
        return 0;
    if (rf_owner_lock(move->name, &lock, err) < 0)
        return -1;
    const int restarted = move->ops->shared ? rf_owner_is_self(move->name, err) : 0; /* by Pacemaker */
    if (restarted)
        return restarted < 0 ? -1 : 0;
    return rf_owner_release(move->model->libvirt, move->name, err);
}

static int begin(struct rf_move *move, rf_error **err)
{
    return rf_pooled_move_begin(move->cluster, move->env->runner, move->name, rf_move_text(move, "to"), err);
}

static int finish(const struct rf_move *move, const char *host, rf_error **err)
{
    return rf_pooled_move_end(move->cluster, move->env->runner, move->name, host, err);
}

/* Only a highly available guest has the first stage. */
static const struct rf_move_stage live[] = {
    {"unmanage", "Put GUEST into Pacemaker's maintenance mode", begin},
    {"prepare", "Attach the disks of GUEST on NODE", rf_source_prepare},
    {"transfer", "Copy the memory of GUEST", rf_source_migrate},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"resume", "Resume GUEST on NODE", rf_source_resume},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"commit", "Record NODE as the host of GUEST", rf_source_commit},
    {"clean", "Detach the disks of GUEST", rf_source_clean},
    {0},
};

static const struct rf_move_stage offline[] = {
    {"unmanage", "Put GUEST into Pacemaker's maintenance mode", begin},
    {"shutdown", "Make sure that GUEST is shut down", rf_source_shut_down},
    {"prepare", "Attach the disks of GUEST on NODE", rf_source_prepare},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"commit", "Record NODE as the host of GUEST", rf_source_commit},
    {"clean", "Detach the disks of GUEST", rf_source_clean},
    {0},
};

const struct rf_move_ops rf_move_pooled = {.kind = "pooled", .live = true, .pooled = true, .stages = live + 1};
const struct rf_move_ops rf_move_pooled_offline = {.kind = "pooled-offline", .pooled = true, .stages = offline + 1};
const struct rf_move_ops rf_move_pooled_ha =
    {.kind = "pooled-ha", .live = true, .shared = true, .pooled = true, .stages = live, .finish = finish};
const struct rf_move_ops rf_move_pooled_ha_offline = {.kind = "pooled-ha-offline",
                                                      .shared = true,
                                                      .pooled = true,
                                                      .stages = offline,
                                                      .finish = finish};
