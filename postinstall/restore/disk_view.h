/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The segment files of a mounted snapshot, joined into one read-only raw disk. */
#pragma once

#include "postinstall/restore/reader.h"

#define RF_DISK_VIEW_NAME "disk.raw"

typedef struct rf_disk_view rf_disk_view;

/* All borrowed. */
struct rf_disk_source {
    rf_reader *reader;
    const struct rf_stored *stored;
    size_t disk;
    unsigned seconds;         /* for which a read waits and is retried; 0: one attempt without a limit */
    const _Atomic bool *lost; /* for each segment, whether reads fail at once; or NULL */
};

/* Mounts a directory with RF_DISK_VIEW_NAME at `path`. */
rf_disk_view *rf_disk_view_mount(const char *path, struct rf_disk_source source, rf_error **err);
void rf_disk_view_free(rf_disk_view *view);

/* Whether a segment could not be read since the last call, and its index. */
bool rf_disk_view_failed(rf_disk_view *view, size_t *ret_index);
