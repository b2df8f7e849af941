/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Where a node with encrypted disks keeps what must not lie in the clear (what it knows of its guests, its CA, keys): on a volume of its own behind that
 * encryption, mounted at RF_STATE_PRIVATE. The folders' own names are links into it (installer/system/private.h). While it is locked they lead nowhere: nothing
 * can be read there, and nothing written. Whoever makes what is missing asks here first, or a node that waits for its key would look like a new one.
 */
#pragma once

#include "base/core/error.h"

/* Is it such a node, and the volume not there now? `root` is "" on a real one. */
bool rf_private_locked(const char *root);

/* RF_FAILED where it is, with what a person can do. */
int rf_private_there(const char *root, rf_error **err);

/* The same for a folder of the running root that such a node mounts from there: it is no link, and could be written to without the mount. */
int rf_private_mounted(const char *root, const char *folder, rf_error **err);
