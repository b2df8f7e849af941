/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A disk as a tree of segment files, for restic to back up. */
#pragma once

#include "postinstall/backup/fuse.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/backup/nbd.h"

/* Of the first directory and segment. restic compares inode numbers with those of the parent snapshot, so they derive
 * from the position alone. */
#define RF_SEGMENT_DIRECTORY_INODE 2
#define RF_SEGMENT_INODE (UINT64_C(1) << 32)

/* The attributes of such an inode. */
struct rf_fuse_file rf_segment_file(const rf_manifest *manifest, uint64_t inode);

typedef struct rf_segment_view rf_segment_view;

/* Mounts the view of the manifest's disks at `path`. If one cannot be read, `reader` is killed: restic would otherwise
 * save a snapshot without that segment. All arguments are borrowed. */
rf_segment_view *rf_segment_view_mount(const char *path, const rf_manifest *manifest, rf_nbd *const *disks,
                                       const struct rf_child *reader, rf_error **err);
void rf_segment_view_free(rf_segment_view *view);
RF_GUARD(rf_segment_view, rf_segment_view_free);
#define rf_autosegmentview RF_CLEANUP(rf_guard_rf_segment_view)

/* The bytes read from the disk so far. */
uint64_t rf_segment_view_read(const rf_segment_view *view);

/* Fails with the read error, if there was one. */
int rf_segment_view_check(const rf_segment_view *view, rf_error **err);
