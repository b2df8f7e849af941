/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Moving a guest's disks to another pool of the same node, one after the other. While a disk moves, the journal
 * (RF_REC_POOL_MOVE) is
 *   {"format": 1, "disk": INDEX, "from": POOL, "to": POOL, "live", "restart", "pausing"?, "definition"?}
 * The old image is current until the location record or libvirt names the new one.
 */
#pragma once

#include "postinstall/move/move.h"

/* The caller holds the node lock and the claim of a move. `request->target` is ignored. RF_BAD_MACHINE is a refusal.
 * After any other failure each disk is whole in one of the two pools, and the command may be repeated. */
int rf_pool_move(const rf_node_model *model, struct rf_step_env *env, const struct rf_move_request *request,
                 const struct rf_move_options *options, rf_error **err);

/* Completes or undoes an interrupted one. Argument: struct rf_node_guest. */
extern const struct rf_step_ops rf_step_pool_move;
