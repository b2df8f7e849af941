/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The images of all disks of a backup. Takes segments in any order, and records up to which one they are durable. */
#pragma once

#include "postinstall/backup/manifest.h"
#include "postinstall/restore/image_writer.h"

typedef struct rf_image_set rf_image_set;

/* `paths` has an image for each disk of the manifest; both are borrowed. The images hold the segments before
 * `progress.position`. `progress.reached` is called with later positions, from other threads but one at a time. */
rf_image_set *rf_image_set_new(const rf_manifest *manifest, char *const *paths, struct rf_checkpoint progress);
void rf_image_set_free(rf_image_set *set);
RF_GUARD(rf_image_set, rf_image_set_free);
#define rf_autoimageset RF_CLEANUP(rf_guard_rf_image_set)

/* Whether the segment has data that is still to be written. */
bool rf_image_set_lacks(const rf_image_set *set, size_t index);

/* The first such segment. Once that is the manifest's `count`, all images are durable. */
size_t rf_image_set_next(const rf_image_set *set);

/* The bytes of the backup that the images have. Thread-safe. */
uint64_t rf_image_set_bytes(const rf_image_set *set);

/* Writes a segment that it lacks, with `buffer` as for rf_image_writer_write. After a failure, it may only be freed. */
int rf_image_set_write(rf_image_set *set, size_t index, char **buffer, rf_error **err);
