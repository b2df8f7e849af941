/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the node remembers about its updates. `root` is "" on a node. */
#pragma once

#include "base/core/paths.h"
#include "profiles/schema/profile.h"

#include <time.h>

/*
 * The keys of RF_REC_UPDATE. Times are seconds since 1970.
 *   since                 the first automatic check
 *   attempted, succeeded  the last runs
 *   error, postponed      why the last run failed, or has to wait
 *   installed, pending    package names
 *   checked, new          the last check for updates, and the pending packages that no run has tried yet
 *   check_error           why the package lists are incomplete, and so may be `pending`
 *   deferred              those pending packages that wait for the window because they restart the cluster stack
 *   deferred_since        since when there are any
 *   snapshot              the boot environment taken before the last changes
 *   fallback, boot        the first such snapshot of a boot, and that boot's ID
 *   unfinished            the boot environment whose update has begun but not succeeded
 *   reboot_since          since when a reboot is required
 */

/* Holds the running boot environment's number while its snapshot is taken, and so remains in the snapshot. Not in
 * RF_CONFIG_DIR, which is a separate volume on encrypted nodes. */
#define RF_UPDATE_MARK "/etc/richtfest-before-update"

/* The record, or an empty one. The caller owns it. */
json_t *rf_update_record(const char *root);

/* Writes it if it has changed. */
int rf_update_record_save(const char *root, const json_t *record, rf_error **err);

/* Whether boot environment `running` is the snapshot before an update: installing it again would undo the rollback. */
bool rf_update_rolled_back(const char *root, unsigned running);

/* For `status`: the record's keys, "automatic", "window", "paused", "overdue", "reboot_required" (the reasons), "turn"
 * (rf_turn_status), "system" (rf_debian_support), "outdated_guests", "check_failed" and "problems". The caller owns
 * it. */
json_t *rf_update_status(const char *root, const rf_profile *profile, unsigned running, time_t now);

/* The same as lines of text. The caller frees it. Pure. */
char *rf_update_status_text(const json_t *status);

/* "a, b, c and 4 more" for an array of strings. The caller frees it. Pure. */
char *rf_update_names(const json_t *names);
