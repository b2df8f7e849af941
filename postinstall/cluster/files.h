/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * State files that travel in the bundle. They form sets: "guests/NAME" (with that guest's encrypted passwords)
 * belongs to the guest's host; "ca", "vpn" and "caddy" belong to the leader. Only its owner publishes a set.
 */
#pragma once

#include "postinstall/model/cluster.h"

/* The id of the node that owns the set in this bundle, or NULL. */
const char *rf_files_owner(const json_t *bundle, const char *set);

/* The sets that `self` owns and that differ from the bundle, in the form of its "files". The caller owns them. */
json_t *rf_files_changed(const char *root, const json_t *bundle, const char *self, rf_error **err);

/* Writes and removes the files that other nodes changed between two bundles; all if `previous` is NULL. Repeatable. */
int rf_files_install(const char *root, const json_t *previous, const json_t *next, const char *self, rf_error **err);
