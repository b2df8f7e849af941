/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes a bundle the stored one on this node. A journal lets an interrupted activation be completed. */
#pragma once

#include "postinstall/cluster/bundle.h"

/* Activates `bundle` on node `self`: files, SSH keys, profile, and the bundle itself last. Returns 1 if it is the
 * stored bundle now, 0 if the stored one is newer. Starts the sync service if the plan is affected. */
int rf_bundle_store(const char *root, rf_runner *runner, const char *self, const json_t *bundle, rf_error **err);

/* Completes an activation that was interrupted, if there is one. */
int rf_bundle_resume(const char *root, rf_error **err);

/* Rewrites the SSH settings from the stored bundle. */
int rf_bundle_restore_ssh(const char *root, rf_error **err);

/* Resets the shared sections of the node's profile to the stored bundle. Returns 1 if they differed. */
int rf_bundle_restore_profile(const char *root, rf_error **err);

/* rf_sections_follow for the stored bundle, which an earlier release may have activated. */
int rf_bundle_follow_sections(const char *root, rf_error **err);

/* Why the stored `profile` lacks changes of the stored bundle, or NULL. The caller frees it. */
char *rf_bundle_profile_refused(const char *root, const char *profile);
