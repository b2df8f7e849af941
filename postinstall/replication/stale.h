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

/* The paths of the disks that were kept that way, as an array that the caller owns. */
json_t *rf_stale_disks(const rf_node_model *model, const char *name);

/* The same for the copies that rf_copy_retire has kept. */
json_t *rf_stale_copies(const rf_node_model *model, const char *name);

/* The same for the disks that the target of a move has kept after its source was lost. */
json_t *rf_stale_moved(const rf_node_model *model, const char *name);

/* The same for all disks in this node's pool that any operation has kept. */
json_t *rf_stale_all(void);

/* Those disks as {PATH: the time of its last write}. The caller owns it. */
json_t *rf_stale_times(void);
