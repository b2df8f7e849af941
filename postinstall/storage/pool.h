/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A pool by its name: where it is, whether it answers, and how full it is. `root` is the model's. */
#pragma once

#include "postinstall/storage/kind.h"
#include "profiles/schema/profile.h"

/* Where a pool has its images. The caller frees it. Pure. */
char *rf_pool_directory(const char *root, const char *pool);

/* The pool that a path lies in, which the caller frees; RF_MAIN_POOL outside the further pools. Pure. */
char *rf_pool_of_path(const char *path);

/* The record of that pool, which the caller owns; NULL outside the further pools. */
json_t *rf_pool_at(const char *path);

/* Fails with the cause unless the pool is started, and its server answers with the right token. Call it before touching
 * a network pool's images, which may hang. An answer is reused for a few seconds. RF_MAIN_POOL always passes;
 * rf_pool_there checks that one. */
int rf_pool_require(const char *root, const char *pool, rf_error **err);
bool rf_pool_available(const char *root, const char *pool);

/* Whether `path` is in a network or ZFS pool that is unavailable. */
bool rf_pool_may_hang(const char *path);

/* Fails unless `found` is the token in the pool's record. */
int rf_pool_check_token(const json_t *pool, const char *found, rf_error **err);

/* The size and health of a pool, also of RF_MAIN_POOL. */
int rf_pool_usage(const char *root, const char *pool, struct rf_pool_usage *ret_usage, rf_error **err);

/* Discards the shared answers, after a change. */
void rf_pool_changed(const char *pool);

/* Does fstab below `root` name a volume for the pool that is not mounted? systemd does not start libvirt then. */
bool rf_pool_unmounted(const char *root);
