/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the former host does with a guest that has failed over. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* If this node still has the disks of a replicated guest that is placed elsewhere: powers it off, undefines it and
 * keeps the disks aside, as the start of the next copy. Does nothing otherwise. Repeatable. */
int rf_stale_retire(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err);

/* {GUEST: NODE} for guests that were deleted before their former host had done that; borrowed, or NULL. */
const json_t *rf_stale_deleted(const rf_cluster *cluster);

/* Powers off and undefines a domain on the guest's disks, and renames those. A disk that belongs to the copy only
 * loses its name in the pool. Repeatable. */
int rf_stale_put_aside(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err);
