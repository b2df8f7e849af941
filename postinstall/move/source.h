/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The source's side of a move.
 *
 * Until "released" is in the journal the guest belongs to the source, which can undo the move alone. From then on it
 * belongs to the target, and the source keeps its disks under other names until the cluster has recorded the move.
 */
#pragma once

#include "postinstall/move/job.h"

#define RF_MOVE_CALL_SECONDS 600 /* covers starting QEMU on a slow target */

/* Checks the guest's devices, then asks the target for space, memory and a compatible CPU. */
rf_move_function rf_source_check;

/* The stages that the variants share. `prepare` and `arrive` run the target's verbs of the same names. */
rf_move_function rf_source_shut_down, rf_source_prepare, rf_source_migrate, rf_source_release, rf_source_resume,
    rf_source_arrive, rf_source_commit, rf_source_clean;

/* Completes or undoes the move from any state; repeatable. */
rf_move_function rf_source_recover;
