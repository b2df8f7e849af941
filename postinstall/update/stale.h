/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What still runs a version that an update has replaced. `root` is "" on a node. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* "the kernel" and the names of such services and guests' processes; login sessions are ignored. An empty array if a
 * reboot would change nothing. The caller owns it. */
json_t *rf_reboot_reasons(const char *root);

/* Restarts those of them that face the network and can restart without harm to guests. */
int rf_restart_exposed(const char *root, rf_runner *runner, rf_error **err);

/* "reboot_required" as above, and "outdated_guests": those whose QEMU, or one of its libraries, has been replaced. The
 * caller owns the object. */
json_t *rf_outdated_status(const char *root);
