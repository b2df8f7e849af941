/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds and mounts an installation medium on a running node. */
#pragma once

#include "base/run/command.h"

/* Mounts an ISO file or a drive read-only; a directory is used as it is. The caller must have a private mount
 * namespace (rf_mounts_private), which also ends the mount. The caller frees *ret_dir. */
int rf_medium_mount(rf_runner *runner, const char *medium, char **ret_dir, rf_error **err);

/* Lists the drives that hold a Richtfest ISO, NULL-terminated. The caller frees the list with rf_names_free. */
int rf_medium_attached(rf_runner *runner, char ***ret_devices, rf_error **err);
