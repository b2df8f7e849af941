/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Local operations on the qcow2 images of a copy. None of them comes from the network as a file. */
#pragma once

#include "base/run/command.h"

#include <stdint.h>

/* Creates `to` with the blocks of `from`. Returns 1, or 0 without creating it if the file system cannot clone. */
int rf_image_reflink(const char *from, const char *to, rf_error **err);

/* Copies `from` with its holes. */
int rf_image_copy(rf_runner *runner, const char *from, const char *to, rf_error **err);

/* Creates an empty image of `size` bytes. */
int rf_image_create(rf_runner *runner, const char *path, uint64_t size, rf_error **err);

/* Removes the bitmaps and snapshots of an image that was a guest's disk, and resizes it to `size` bytes. */
int rf_image_fit(rf_runner *runner, const char *path, uint64_t size, rf_error **err);
