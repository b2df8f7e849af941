/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writing backups. Each function adds what it did to `details`, for the job's record. */
#pragma once

#include "postinstall/backup/context.h"

/* Reads only the segments that changed since the last backup, unless `full` is set or that is not possible. The
 * caller holds the guest's claim. */
int rf_backup_guest(struct rf_backup *backup, const struct rf_node_guest *guest, bool full, json_t *details,
                    rf_error **err);

/* Backs up `identity` (installer/system/identity.h), the profile, the delivered passwords and Caddy's state. */
int rf_backup_node(struct rf_backup *backup, const char *identity, json_t *details, rf_error **err);

/* When this node began the guest's upload that has not succeeded yet; 0 if there is none. */
time_t rf_backup_unfinished_since(const struct rf_node_guest *guest);
