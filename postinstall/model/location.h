/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * In which pool each disk of a guest is. RF_STATE_LOCATIONS/GUEST.json is {"format": 1, "pools": {DISK NUMBER: POOL}},
 * and lists only disks outside RF_MAIN_POOL. It belongs to this node: no export or cluster state has it.
 * `root` is the model's. The caller frees every result.
 */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/node.h"
#include "postinstall/storage/pool.h"

/* A disk's image in a pool. Pure. */
char *rf_pool_image(const char *root, const char *pool, const char *name, size_t index);

/* The paths in all available pools whose file name matches the glob `pattern`, as an array. */
json_t *rf_pool_files(const char *root, const char *pattern);

/* {POOL: {"available", "kind"?, "guests": [NAME]}} for each pool that was created or has a disk. */
json_t *rf_pool_facts(const char *root);

/* The pools of all possible disks of a guest, as an array; and that of one disk. */
json_t *rf_location_pools(const char *root, const char *name);
char *rf_location_of(const char *root, const char *name, size_t index);

/* Whether any disk of the guest is outside RF_MAIN_POOL. */
bool rf_location_pooled(const char *root, const char *name);

/* A shared pool in which the guest has a disk, or NULL. */
char *rf_location_shared(const char *root, const char *name);

/* Whether every pool of the guest is available, and failing unless it is. Until then, nobody may conclude that a disk
 * is missing. */
bool rf_location_available(const char *root, const char *name);
int rf_location_require(const char *root, const char *name, rf_error **err);

/* Records a disk's pool, atomically. */
int rf_location_set(const char *root, const char *name, size_t index, const char *pool, rf_error **err);

/* Removes the guest's record, or only its entries for `pool` if that is not NULL. */
int rf_location_forget(const char *root, const char *name, const char *pool, rf_error **err);

/* The same, but the binding stays: the guest's definition still leads into the pool, which may return. */
int rf_location_drop(const char *root, const char *name, const char *pool, rf_error **err);

/* For a disk that has no place yet and is to be created outside the main pool:
 * its future image, and the unrecorded image or volume that is in its way. Both stay NULL otherwise. */
int rf_location_find_stray(const struct rf_node_guest *guest, size_t index, char **ret_image, char **ret_stray,
                           rf_error **err);

/* Before a disk is created: records that pool. */
int rf_location_assign(const struct rf_node_guest *guest, size_t index, bool refuse_stray, rf_error **err);

/* `path`'s file name in the directory of `other`. Pure. */
char *rf_path_in_directory_of(const char *path, const char *other);

/* Whether the guest has a disk in a network pool that is unavailable. Its QEMU may then not answer either. */
bool rf_location_may_hang(const char *root, const char *name);

/* Fails unless the stored profile has this pool now. Call it before a disk moves there. */
int rf_pool_require_listed(const char *root, const char *pool, rf_error **err);
