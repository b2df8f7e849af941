/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Hides incomplete members of the system array from GRUB.
 *
 * GRUB reads a mirror's lowest slot even while md is still rebuilding it. It looks for metadata 1.1 (sector 0) before
 * 1.2 and skips a device whose superblock has an unknown major version (grub_mdraid_detect in mdraid1x_linux.c). The
 * mask is such a header in sector 0, which metadata 1.2 leaves unused; the kernel, mdadm and libblkid ignore it. It
 * needs no GRUB configuration, so it also holds for the signed GRUB and for that of any attached ISO.
 */
#pragma once

#include "base/core/error.h"

/* False if the partition has no mask or cannot be read. */
bool rf_grub_masked(const char *device);

/* Sets or removes the mask and flushes. Returns 1 if it changed, 0 if nothing had to be written, -1 on error. */
int rf_grub_mask_set(const char *device, bool masked, rf_error **err);

/* Unmasks the in-sync members of the running system array and masks its spares and rebuilding members. A member that
 * fails does not stop the others. Needs no lock. `sysroot` is "" on a machine. */
int rf_grub_masks_update(const char *sysroot, rf_error **err);
