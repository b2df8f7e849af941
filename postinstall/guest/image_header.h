/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What a disk image from elsewhere says of itself, read by this program alone: before any tool opens it. A qcow2 can name further files
 * (a backing file, an external data file), and a tool that opens it opens those, too; a format that is guessed can be chosen by whoever
 * wrote the first bytes.
 */
#pragma once

#include "base/core/error.h"

#include <stdint.h>

/* Is the file a whole image of `format` ("qcow2" or "raw") that stands for itself? Then *ret_size is its disk's size in bytes. Else
 * RF_FAILED with one sentence that begins with "it": what it is instead, and what to do. Reads a few blocks. */
int rf_image_header(const char *path, const char *format, uint64_t *ret_size, rf_error **err);

/* The same for a qcow2 image, given its first 512 bytes. */
int rf_image_check_qcow2(const unsigned char *header, uint64_t *ret_size, rf_error **err);

/* Fails unless the file is an ISO 9660 image that is as long as its volume descriptor says. */
int rf_image_check_cdrom(const char *path, rf_error **err);

/* Fails unless the file is a bootable ISO 9660 image. */
int rf_image_check_iso(const char *path, rf_error **err);
