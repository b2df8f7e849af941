/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps for encryption, volumes and file systems, and for growing into larger disks. */
#pragma once

#include "raid/disk/steps.h"

extern const struct rf_step_ops rf_step_encryption; /* arg: struct rf_layout_encryption */
extern const struct rf_step_ops rf_step_try_keys;   /* the same; before the first write: can its keys be had? */
extern const struct rf_step_ops rf_step_keys;       /* the same; on a node: its keys, as the profile wants them now */
extern const struct rf_step_ops rf_step_volume;     /* arg: struct rf_layout_volume */
extern const struct rf_step_ops rf_step_filesystem; /* arg: struct rf_layout_filesystem */

/* Growing into enlarged disks, while they are in use. The array step waits for a later run if md is busy. */
extern const struct rf_step_ops rf_step_grow_partition; /* arg: struct rf_layout_disk */
extern const struct rf_step_ops rf_step_grow_array;     /* arg: struct rf_layout_array */

/* What a larger array needs so that its room is used. Each looks what is there and does nothing where nothing is to be gained, also
 * while a reshape still goes on (the array has its new size only at its end). All work on file systems in use. */
extern const struct rf_step_ops rf_step_grow_encryption; /* arg: struct rf_layout_encryption */
extern const struct rf_step_ops rf_step_grow_group;      /* arg: struct rf_layout_volume */
extern const struct rf_step_ops rf_step_grow_volume;     /* arg: struct rf_layout_volume */
extern const struct rf_step_ops rf_step_grow_filesystem; /* arg: struct rf_layout_filesystem */

/* Makes the volume's device appear. Creates nothing. */
int rf_volume_activate(struct rf_step_env *env, const struct rf_layout_volume *volume, rf_error **err);
