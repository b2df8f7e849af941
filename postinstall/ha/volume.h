/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The storage below one DRBD volume: a data part, which holds a plain qcow2 image, and DRBD's metadata. Each is a
 * logical volume, or a preallocated file behind a loop device if the volume group is too full.
 */
#pragma once

#include "base/run/command.h"

#include <stdint.h>

#define RF_VOLUME_LINKS "/dev/richtfest" /* VOLUME.data and VOLUME.meta, wherever they are stored */

/* The name of a disk's storage within the resource `volume`, for the functions below. The caller frees it. */
char *rf_volume_name(const char *volume, size_t index);

/* The size for a disk: its capacity or what the image occupies, plus room for snapshots. Snapshots store the guest's
 * `memory` in the boot disk, so pass 0 for the others. Pure. */
uint64_t rf_volume_size(uint64_t disk, uint64_t memory, uint64_t allocated);

/* Whether a volume of `size` has used up half of that reserve. Pure. */
bool rf_volume_short(uint64_t size, uint64_t disk, uint64_t memory, uint64_t allocated);

/* Creates, activates and enlarges the parts as needed; never shrinks them. New storage always gets new metadata, which
 * marks it inconsistent, so DRBD can only synchronize to it. Safe to interrupt. */
int rf_volume_ensure(rf_runner *runner, const char *volume, uint64_t size, rf_error **err);

/* Deletes the metadata, so that rf_volume_ensure starts afresh. The DRBD resource must be down. */
int rf_volume_reset(rf_runner *runner, const char *volume, rf_error **err);

/* Whether any part of a resource exists on this node, and deleting those of all its disks. */
bool rf_volume_present(const char *volume);
int rf_volume_delete(rf_runner *runner, const char *volume, rf_error **err);
