/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds clusters to a qcow2 image, by QEMU's docs/interop/qcow2.txt. The caller writes data to allocated clusters and
 * then commits them. A crash at any point leaves a valid image, at worst with leaked clusters. */
#pragma once

#include "base/core/error.h"

#include <stddef.h>
#include <stdint.h>

typedef struct rf_qcow2 rf_qcow2;

/* Whole clusters; all three are in bytes. */
struct rf_qcow2_extent {
    uint64_t disk_offset, file_offset, size;
};

/* `fd` is a consistent image without snapshots, backing file or optional features, and may have O_DIRECT. It stays the
 * caller's. At most `bytes` of data will be added; the file grows by that much at once, sparsely. */
rf_qcow2 *rf_qcow2_open(int fd, uint64_t bytes, rf_error **err);
void rf_qcow2_free(rf_qcow2 *image);
RF_GUARD(rf_qcow2, rf_qcow2_free);
#define rf_autoqcow2 RF_CLEANUP(rf_guard_rf_qcow2)

/* In bytes. */
size_t rf_qcow2_cluster_size(const rf_qcow2 *image);

/* The file offset of `size` unused bytes, which must be whole clusters. Another thread may commit meanwhile. */
uint64_t rf_qcow2_allocate(rf_qcow2 *image, uint64_t size);

/* Flushes the written extents and makes them part of the disk, durably. A cluster that one of them replaces is leaked.
 * After a failure, the image may only be freed. */
int rf_qcow2_commit(rf_qcow2 *image, const struct rf_qcow2_extent *extents, size_t count, rf_error **err);

/* Ends the file at its last allocated cluster. */
int rf_qcow2_trim(rf_qcow2 *image, rf_error **err);
