/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moves a guest whose disk is on DRBD. Pacemaker leaves it alone meanwhile, and both replicas are primary. */
#include "postinstall/ha/move.h"
#include "postinstall/move/source.h"

static int begin(struct rf_move *move, rf_error **err)
{
    return rf_ha_move_begin(move->cluster, move->env->runner, move->name, rf_move_text(move, "to"), err);
}

static int finish(const struct rf_move *move, const char *host, rf_error **err)
{
    return rf_ha_move_end(move->cluster, move->env->runner, move->name, host, err);
}

static const struct rf_move_stage live[] = {
    {"promote", "Make the replica of GUEST on NODE writable", begin},
    {"prepare", "Prepare NODE for GUEST", rf_source_prepare},
    {"transfer", "Copy the memory of GUEST", rf_source_migrate},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"resume", "Resume GUEST on NODE", rf_source_resume},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"commit", "Protect GUEST on NODE", rf_source_commit},
    {"clean", "Close the move of GUEST", rf_source_clean},
    {0},
};

static const struct rf_move_stage offline[] = {
    {"promote", "Make the replica of GUEST on NODE writable", begin},
    {"shutdown", "Make sure that GUEST is shut down", rf_source_shut_down},
    {"prepare", "Prepare NODE for GUEST", rf_source_prepare},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"commit", "Protect GUEST on NODE", rf_source_commit},
    {"clean", "Close the move of GUEST", rf_source_clean},
    {0},
};

const struct rf_move_ops rf_move_replicated = {.kind = "replicated",
                                               .live = true,
                                               .shared = true,
                                               .stages = live,
                                               .finish = finish};
const struct rf_move_ops rf_move_replicated_offline = {.kind = "replicated-offline",
                                                       .shared = true,
                                                       .stages = offline,
                                                       .finish = finish};
