/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The numbered bundle of shared state on one node: ordering, patching and locking. */
#pragma once

#include "base/core/lock.h"
#include "base/run/command.h"
#include "postinstall/model/cluster.h"

#define RF_CLUSTER_SYNC_UNIT "richtfest-cluster-sync.service"

/* Orders two bundles, or their versions, like strcmp: by epoch, leader and serial. NULL is the oldest. */
int rf_bundle_compare(const json_t *left, const json_t *right);

/* {"epoch", "leader", "serial"}; the caller owns it. */
json_t *rf_bundle_version(const json_t *bundle);

/* bundle[section][key], borrowed; NULL if it is absent or `key` is NULL. */
json_t *rf_bundle_entry(const json_t *bundle, const char *section, const char *key);

/* Applies a JSON merge patch (RFC 7396) to an object. */
void rf_bundle_patch(json_t *target, const json_t *patch);

/* The dotted path of the first leaf of `expect` that `actual` does not match, or NULL. The caller frees it. */
char *rf_bundle_mismatch(const json_t *actual, const json_t *expect);

/* A digest of everything in a bundle that affects a node's plan. The caller frees it. */
char *rf_bundle_digest(const json_t *bundle);

/* Waits for the node-local lock `name`. */
int rf_bundle_lock(const char *root, const char *name, struct rf_lock *ret_lock, rf_error **err);

/* The first problem of the profile `next`, if `current` has none; else NULL. The caller frees it. Pure. */
char *rf_bundle_objection(const char *current, const char *next);
