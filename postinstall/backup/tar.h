/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the archives that `restic dump` writes: ustar, with pax headers for long names. */
#pragma once

#include "base/core/error.h"

#include <stddef.h>
#include <stdint.h>

/* Set `fd`; the rest starts as zeroes. */
struct rf_tar {
    int fd;
    char name[1024]; /* of the current file: relative, and without a component that starts with a dot */
    uint64_t size;
    uint64_t unread; /* of its contents and padding */
};

/* Moves to the next regular file: 1, or 0 at the archive's end. Input that stops earlier is an error. */
int rf_tar_next(struct rf_tar *tar, rf_error **err);

/* Reads the next `size` bytes of the current file. */
int rf_tar_read(struct rf_tar *tar, void *bytes, size_t size, rf_error **err);
