/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks and converts an identified disk image with qemu-img, in a jail (postinstall/import/jail.h). */
#pragma once

#include "base/run/command.h"
#include "postinstall/import/disk_source.h"

/* Refuses an image that has a parent or whose tables point beyond its end, and sets `size`. Reads only metadata. */
int rf_disk_source_check(rf_runner *runner, struct rf_disk_source *source, rf_error **err);

/* The most bytes that the image takes as qcow2. */
int rf_disk_source_measure(rf_runner *runner, const struct rf_disk_source *source, uint64_t *ret_bytes, rf_error **err);

/* Writes and flushes the qcow2 image `to`, which the caller removes after a failure. Shows progress if standard error
 * is a terminal. */
int rf_disk_source_convert(rf_runner *runner, const struct rf_disk_source *source, const char *to, rf_error **err);
