/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A file system, served by threads over the kernel's FUSE protocol (fuse(4)). libfuse is not used because
 * its soname differs between Debian 12 and 13, and a program built on one must run on the other.
 */
#pragma once

#include "base/core/error.h"

#include <stdint.h>
#include <sys/types.h>

#define RF_FUSE_ROOT 1          /* inode number */
#define RF_FUSE_NAME 16         /* bytes of a name, with its NUL */
#define RF_FUSE_READ (1U << 20) /* the largest read or write */

struct rf_fuse_file {
    bool directory;
    uint64_t size;
    int64_t changed;
};

/* Called by the serving threads only. It has either `next` and `read`, or `create` and `write`. */
struct rf_fuse_ops {
    struct rf_fuse_file (*stat)(void *data, uint64_t inode);
    /* The inode of a directory's entry; 0 if there is none. */
    uint64_t (*lookup)(void *data, uint64_t directory, const char *name);
    /* The next entry from *cursor on, which starts at 0 and is moved past the entry; 0 at the end. */
    uint64_t (*next)(void *data, uint64_t directory, uint64_t *cursor, char ret_name[RF_FUSE_NAME]);
    /* `size` bytes, all within the file and valid until the next call; NULL for an I/O error. They may be put in
     * `buffer`, which belongs to the calling thread. */
    const void *(*read)(void *data, uint64_t inode, uint64_t offset, size_t size, char *buffer);
    /* The inode of a new file; 0 if it may not have that name. Its mode, owner and times are ignored. */
    uint64_t (*create)(void *data, uint64_t directory, const char *name);
    /* False for an I/O error. */
    bool (*write)(void *data, uint64_t inode, uint64_t offset, size_t size, const char *bytes);
    bool concurrent; /* several threads serve */
};

typedef struct rf_fuse rf_fuse;

/* Creates the directory `path` and mounts the file system on it. Only other processes may access it. */
rf_fuse *rf_fuse_mount(const char *path, const struct rf_fuse_ops *ops, void *data, rf_error **err);

/* Unmounts it and ends the threads. */
void rf_fuse_free(rf_fuse *fuse);
