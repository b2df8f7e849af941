/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's further pools, for `status`, alerts and `pool list`. */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/node.h"
#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

/*
 * [{"name", "kind", "level" or "source", "path", "available", "size"?, "free"?, "degraded"?, "array"?,
 *   "disks": [{"member", "name", "identity", "faulty"}],
 * "guests", "orphans", "notes", "problems"}] for the profile's pools; NULL without any. A pool's array is moved there
 * from `arrays` (rf_arrays_json). The caller owns the result.
 */
json_t *rf_pools_json(const rf_profile *profile, const rf_machine *machine, json_t *arrays);

/* Adds a problem to such `pools` for each guest in a shared one that no other member could take over. */
void rf_pools_check_failover(json_t *pools, const rf_node_model *model);

/* The images and volumes in a pool that no record or link names, as an array of paths that the caller owns. */
json_t *rf_pool_orphans(const char *pool, rf_error **err);

/* A table and its notes; "" for NULL. The caller frees it. Pure. */
char *rf_pools_text(const json_t *pools);
