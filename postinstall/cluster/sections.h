/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The sections `backup`, `monitoring` and `updates` in a cluster. The bundle's "sections" has each as YAML, as "" once
 * it was removed, or as false while no member has provided one. A member follows a section from the moment that its
 * own is missing or equal; until then it keeps its own. Results may hold tokens: free them with rf_free_secret.
 */
#pragma once

#include "postinstall/model/cluster.h"

/* Whether this node follows the section. */
bool rf_sections_followed(const char *root, const char *name);

/* Copies the bundle's changes to the stored profile, except those that would make it invalid. The caller holds the
 * lock "store". Repeatable. */
int rf_sections_follow(const char *root, const json_t *bundle, rf_error **err);

/* `profile` with those of `sections` (the bundle's, or a patch of it) that this node has yet to follow. */
char *rf_sections_preview(const char *root, const char *profile, const json_t *sections);

/* `profile` with the bundle's sections that it omits. */
char *rf_sections_complete(const char *profile, const json_t *bundle);

/* The patch of "sections" for the followed ones that `profile` changes. The caller owns it. */
json_t *rf_sections_changed(const char *root, const char *profile, const json_t *bundle);

/* `profile` without those changes. */
char *rf_sections_reset(const char *root, const char *profile, const json_t *bundle);

/* The patch for those that the bundle lacks and `profile` has. The leader's come first. The caller owns it. Pure. */
json_t *rf_sections_offered(const char *profile, const json_t *bundle, bool leader);

/* The names of the sections in which this node differs from the cluster on purpose, as an array that the caller owns. */
json_t *rf_sections_own(const char *root, const char *profile, const json_t *bundle);

/* The cluster's `backup.repository`, or NULL. Pure. */
char *rf_sections_repository(const json_t *bundle);
