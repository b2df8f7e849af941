/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Starting a pool: assemble, unlock and mount it, and never create anything. Its record, RF_STATE_POOLS/NAME.json, is
 *   {"format": 1, "kind": "xfs", "members": [the partitions that were in sync when it was last seen running]}
 * with "group" and "device" for a thin pool.
 */
#pragma once

#include "base/run/step.h"
#include "raid/pool/pool.h"

struct rf_pool_start {
    const char *key; /* the recovery key, or NULL */
    bool stale;      /* start it although none of the recorded members is present */
};

/* `layout` is NULL if none of its disks is there. Repeatable. */
int rf_pool_start(struct rf_step_env *env, const struct rf_pool *pool, const rf_layout *layout,
                  const struct rf_pool_start *options, rf_error **err);

/* Updates the record of a pool whose array runs. */
int rf_pool_record(const struct rf_pool *pool, rf_error **err);

/* The same for all mounted ZFS pools, which send no event when a disk drops out. */
void rf_pool_record_zfs(const rf_profile *profile);

/* The first starts the pool, and the second only records its members. Argument: struct rf_disk_pool. */
extern const struct rf_step_ops rf_step_pool_start, rf_step_pool_record;

/* Marks a disk as holding the pool's data, which is then never created again. Argument: struct rf_layout_disk. */
extern const struct rf_step_ops rf_step_pool_mark;
