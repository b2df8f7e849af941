/* SPDX-License-Identifier: GPL-3.0-or-later */
/* backup.json, the description of a guest's backup. docs/reference/backup-format.md defines the format. */
#pragma once

#include "base/core/json.h"
#include "profiles/schema/profile.h"

#include <stdint.h>

#define RF_BACKUP_FORMAT 1
#define RF_BACKUP_FORMAT_DISKS 2 /* only for a guest with data disks, so that earlier releases refuse those */
#define RF_MANIFEST_NAME "backup.json"
#define RF_SEGMENT_BYTES (UINT64_C(4) << 20)
#define RF_SEGMENTS_PER_DIRECTORY 256
#define RF_SEGMENT_DIRECTORY_FORMAT "%05zu"
#define RF_SEGMENT_FILE_FORMAT "%08zu"

typedef struct rf_manifest {
    json_t *about;                      /* the other members of the document */
    uint64_t size;                      /* of the disks in a row, each of which starts a new segment */
    uint64_t disks[RF_GUEST_DISKS_MAX]; /* their sizes */
    size_t disks_count;
    size_t count; /* of segments, the last of which may be short */
    /* For each segment, the modification time of its file; 0 if it holds only zeroes and has no file. */
    int64_t *changed;
} rf_manifest;

struct rf_segment_part {
    size_t index, offset, size;
};

/* The manifest of an empty disk. */
rf_manifest *rf_manifest_new(uint64_t size);
rf_manifest *rf_manifest_new_disks(const uint64_t *sizes, size_t count);
void rf_manifest_free(rf_manifest *manifest);
RF_GUARD(rf_manifest, rf_manifest_free);
#define rf_automanifest RF_CLEANUP(rf_guard_rf_manifest)

/* Fails for a damaged file or a newer format. */
rf_manifest *rf_manifest_load(const char *path, rf_error **err);

/* Writes the file atomically. */
int rf_manifest_save(const rf_manifest *manifest, const char *path, rf_error **err);

/* The index of a disk's first segment; `count` for the disk after the last. */
size_t rf_manifest_first(const rf_manifest *manifest, size_t disk);

/* The disk that a segment belongs to, and the segment's offset on it. */
size_t rf_manifest_locate(const rf_manifest *manifest, size_t index, uint64_t *ret_offset);

/* The length of a segment in bytes. */
size_t rf_manifest_length(const rf_manifest *manifest, size_t index);

/* The bytes of all segments that have a file and changed at or after `since`. */
uint64_t rf_manifest_bytes(const rf_manifest *manifest, int64_t since);

/* The bytes of the segments from `first` to before `end` that have a file. */
uint64_t rf_manifest_bytes_between(const rf_manifest *manifest, size_t first, size_t end);

/* Sets `changed` from one flag per segment, and returns the time given to changed segments. That time is later than
 * any in `parent` even if the clock went back, because restic skips a file whose time is unchanged. Without a parent,
 * which must have the same size, every segment counts as dirty. */
int64_t rf_manifest_advance(rf_manifest *manifest, const rf_manifest *parent, const bool *data, const bool *dirty,
                            int64_t now);

/* "disk/00001/00000300"; the caller frees it. */
char *rf_segment_path(size_t index);

/* "bytes 4194304 to 8388607 of disk 1". The caller frees it. */
char *rf_segment_range(const rf_manifest *manifest, size_t index);
