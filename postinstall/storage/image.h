/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest's qcow2 image, in any pool. In a pool of volumes, its path is a symbolic link to the device, so that images
 * are renamed and listed alike everywhere. Whoever writes a new image allocates it first.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/storage/pool.h"

#include <sys/stat.h>

struct rf_image_size {
    uint64_t capacity; /* as the guest sees it */
    uint64_t length;   /* of the file, or of the part of the volume that is in use */
    uint64_t bound;    /* the length if the guest writes all of its disk, without further tables */
};

/* Whether `path` is in a pool of volumes. It need not exist. */
bool rf_image_on_volume(const char *path);

/* rf_exists that does not hang: false while its network pool is unavailable, which is no proof of a loss. */
bool rf_image_reachable(const char *path);

/* The device of the image's volume, or in a pool of files its own path; NULL without a link. The caller frees it. */
char *rf_image_target(const char *path);

/* Whether the image's volume exists in its pool, but has no device. */
bool rf_image_inactive(const char *path);

/* Whether a copy of the image at `path` can share its blocks. */
bool rf_image_clones(const char *path);

/* Reads the image's header, and on a volume its refcounts. */
int rf_image_size(const char *path, struct rf_image_size *ret_size, rf_error **err);

/* Whether the file begins with a qcow2 header. */
bool rf_image_is_qcow2(const char *path);

/* What `qemu-img info` reports of a qcow2 image; the caller owns it. Unless it may be `in_use`, its lock is taken. */
json_t *rf_image_info(rf_runner *runner, const char *path, bool in_use, rf_error **err);

/* Whether no guest has written to the image, as far as its present state shows. False if it cannot be read. */
bool rf_image_blank(const char *path);

/* Only the length. A file need not be a valid image. */
int rf_image_length(const char *path, uint64_t *ret_length, rf_error **err);

/* In a pool of volumes, replaces `path` with a volume that holds `bound` bytes of data. Its first `zeroed` bytes read
 * as zeros, like the holes of a file. Does nothing in other pools. */
int rf_image_allocate(const char *path, uint64_t bound, uint64_t zeroed, rf_error **err);

/* Grows the image's volume, if it has one, so that the guest can fill a disk of `capacity`; 0 is the present one. */
int rf_image_prepare_growth(const char *path, uint64_t capacity, rf_error **err);

/* The same, so that the guest can overwrite all of its disk after a snapshot with `memory` bytes. */
int rf_image_prepare_snapshot(const char *path, uint64_t memory, rf_error **err);

/* Moves *offset to the next data before `length`, and returns where that ends; *offset if there is none. A device has
 * no holes. -1 with errno. */
off_t rf_image_next_data(int fd, off_t *offset, off_t length);

/* ftruncate(2) for a file. For a device, fails with ENOSPC if it is shorter. */
int rf_image_set_length(int fd, uint64_t length);

/* `path` itself if it exists, and the unlinked volumes that were created for it, as an array that the caller owns. */
json_t *rf_image_formers(const char *path, rf_error **err);

/* stat(2) for its time of modification. A volume has none, so that is when its link was last renamed. */
int rf_image_stat(const char *path, struct stat *ret_status);

/* Deletes the image and its volume. An absent one is fine. */
int rf_image_remove(const char *path, rf_error **err);

/* Like rf_autotemporary. */
void rf_guard_image(char **path);
#define rf_autoimage RF_CLEANUP(rf_guard_image)

/* The devices of a pool's volumes that no link names, as an array that the caller owns. Empty for a pool of files. */
json_t *rf_pool_unlinked(const json_t *pool, rf_error **err);

/* Deletes one of those. */
int rf_pool_remove_volume(const json_t *pool, const char *device, rf_error **err);
