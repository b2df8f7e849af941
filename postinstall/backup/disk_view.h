/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The segment files of a mounted snapshot, joined into one read-only raw disk. */
#pragma once

#include "postinstall/backup/manifest.h"

#define RF_DISK_VIEW_NAME "disk.raw"

typedef struct rf_disk_view rf_disk_view;

/* Mounts a directory with RF_DISK_VIEW_NAME at `path`. `snapshot` is the directory that holds the manifest, and
 * `disk` the index of one of its disks. */
rf_disk_view *rf_disk_view_mount(const char *path, const char *snapshot, size_t disk, rf_error **err);
void rf_disk_view_free(rf_disk_view *view);

/* Fails if a segment could not be read. */
int rf_disk_view_check(const rf_disk_view *view, rf_error **err);
