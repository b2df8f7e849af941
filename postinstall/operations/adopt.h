/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Images that exist already become a guest's disks where they are, without being copied. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Whether `source`, which may be NULL, is the guest's disk `index` or has become it. */
bool rf_disk_adopted(const struct rf_node_guest *guest, size_t index, const char *source);

/* Makes the image or unlinked volume `source` that disk, and records its pool. The guest must be off, and have no such
 * disk. An unrecorded image that has the disk's name there is kept. Repeatable. */
int rf_disk_adopt(const struct rf_node_guest *guest, size_t index, const char *source, rf_error **err);

/* The same for an image that a guest has run on: no backup or transfer may rely on its record of changes. */
int rf_disk_adopt_used(rf_runner *runner, const struct rf_node_guest *guest, size_t index, const char *source,
                       rf_error **err);

/* Fails unless the pool is available, and may have all disks of this guest. */
int rf_guest_require_pool(const struct rf_node_guest *guest, const char *pool, rf_error **err);
