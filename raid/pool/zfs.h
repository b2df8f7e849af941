/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A pool of kind zfs: one zpool on the separate disks, with one file system. */
#pragma once

#include "base/core/json.h"
#include "raid/pool/separate.h"

/* Imports and mounts it from its unlocked disks. Repeatable. */
int rf_zfs_mount(struct rf_step_env *env, const char *pool, const rf_layout *layout, rf_error **err);

/* The devices that are online, as an array that the caller owns; empty if that is unknown. During a resilver, only
 * those of `before`, unless that is NULL. */
json_t *rf_zfs_in_sync(const char *pool, const json_t *before);

/* Load the module; create the zpool; and fail unless it has the profile's level and number of disks. Argument: struct
 * rf_disk_pool. */
extern const struct rf_step_ops rf_step_zfs_module, rf_step_zfs_create, rf_step_zfs_shape;

/* Puts a new disk in the place of the lost one with its number. Argument: struct rf_layout_disk. */
extern const struct rf_step_ops rf_step_zfs_replace;

/* Makes ZFS release lost disks, and use those that have returned. Argument: rf_layout. */
extern const struct rf_step_ops rf_step_zfs_online;

/* Sets direct=disabled on a zpool that lacks it. Argument: its rf_layout. */
extern const struct rf_step_ops rf_step_zfs_cached;
