/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The disks of a pool without an md array, which ZFS or Ceph use one by one. */
#pragma once

#include "base/run/step.h"
#include "raid/pool/pool.h"

/* The partition, or what it is unlocked as. Borrowed. Pure. */
const char *rf_separate_device(const struct rf_layout_disk *disk);

/* Unlocks all disks that it can, and fails with the first cause if one stays locked. `key` is one disk's recovery key,
 * or NULL. `layout` may be NULL. Repeatable. */
int rf_separate_unlock(struct rf_step_env *env, const rf_layout *layout, const char *key, rf_error **err);

/* Encrypts a new disk; and labels one with RF_POOL_UNUSED. Argument: struct rf_layout_disk. */
extern const struct rf_step_ops rf_step_separate_encrypt, rf_step_separate_label;

/* Unlocks the marked disks, and lists them in RF_POOL_OSDS. Argument: rf_layout, or NULL. */
extern const struct rf_step_ops rf_step_separate_offer;
