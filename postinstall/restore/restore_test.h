/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Proves a backup by booting it. */
#pragma once

#include "postinstall/backup/context.h"

/* Boots the guest's backup (`at` as in rf_series_choose), after that of its domain controller, on an isolated network
 * and waits for the recipe's probes. Sets "snapshot" and "probes" in `details`, or only "skipped" with the reason if
 * the node lacks the memory. */
int rf_restore_test(struct rf_backup *backup, const struct rf_node_guest *guest, const char *at, json_t *details,
                    rf_error **err);
