/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns a guest's backup into a new disk image. */
#pragma once

#include "postinstall/backup/context.h"

/* Writes the qcow2 file `image` and flushes it, and unpacks the manifest and `files` into `stage`. Fails unless every
 * segment of the manifest has arrived, and before any is written if the backup does not fit the guest or the pool. */
int rf_backup_download(struct rf_backup *backup, const struct rf_node_guest *guest, const char *snapshot,
                       const char *stage, const char *image, rf_error **err);
