/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moves a running guest by copying its disks and memory. */
#include "postinstall/move/source.h"

static const struct rf_move_stage stages[] = {
    {"prepare", "Create the disks of GUEST on NODE", rf_source_prepare},
    {"transfer", "Copy the disks and memory of GUEST", rf_source_migrate},
    {"release", "Hand GUEST over to NODE", rf_source_release},
    {"resume", "Resume GUEST on NODE", rf_source_resume},
    {"arrive", "Define GUEST on NODE", rf_source_arrive},
    {"commit", "Record NODE as the host of GUEST", rf_source_commit},
    {"clean", "Delete the old disks of GUEST", rf_source_clean},
    {0},
};

const struct rf_move_ops rf_move_live = {.kind = "live", .live = true, .stages = stages};
