/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fills a qcow2 image with segments. Writes bypass the page cache, and neither they nor checkpoints hold up the caller.
 * After a failure, the writer may only be freed. */
#pragma once

#include "base/core/error.h"

#include <stddef.h>
#include <stdint.h>

typedef struct rf_image_writer rf_image_writer;

/* Opens an image that rf_qcow2_open accepts and nobody else uses, to add at most `bytes`. */
rf_image_writer *rf_image_writer_open(const char *path, uint64_t bytes, rf_error **err);

/* Waits for a running checkpoint. Later writes do not become part of the disk. */
void rf_image_writer_free(rf_image_writer *writer);
RF_GUARD(rf_image_writer, rf_image_writer_free);
#define rf_autoimagewriter RF_CLEANUP(rf_guard_rf_image_writer)

/* A buffer of RF_SEGMENT_BYTES that suits direct I/O. The caller frees it. */
char *rf_segment_buffer_new(void);

/* Starts to write the first `size` bytes of such a buffer to the segment at `offset` of the disk, and exchanges it for
 * an unused one or NULL. Clusters of zeroes stay unallocated. Reports the failure of an earlier write. */
int rf_image_writer_write(rf_image_writer *writer, char **buffer, size_t size, uint64_t offset, rf_error **err);

/* `reached` is called with the other members once the checkpoint is durable. */
struct rf_checkpoint {
    int (*reached)(const void *data, size_t position, rf_error **err);
    const void *data;
    size_t position;
};

/* Makes the writes so far durable in another thread. Waits for the previous checkpoint, and reports its failure. */
int rf_image_writer_checkpoint(rf_image_writer *writer, struct rf_checkpoint checkpoint, rf_error **err);

/* Makes the last checkpoint and waits for it. */
int rf_image_writer_finish(rf_image_writer *writer, struct rf_checkpoint checkpoint, rf_error **err);
