/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disks over NBD: libnbd as the client, and qemu-nbd as the server of disks that no QEMU has open. */
#pragma once

#include "base/run/child.h"

#include <stdint.h>

typedef struct rf_nbd rf_nbd;

/* `bitmap` names a dirty bitmap that the server must offer, or is NULL. */
rf_nbd *rf_nbd_connect(const char *socket, const char *export, const char *bitmap, rf_error **err);
void rf_nbd_free(rf_nbd *nbd);
RF_GUARD(rf_nbd, rf_nbd_free);
#define rf_autonbd RF_CLEANUP(rf_guard_rf_nbd)

/* From now on, a read or a query of extents fails if `check` fails after it. For a disk that is not locked. */
typedef int rf_nbd_check(const void *data, rf_error **err);
void rf_nbd_check_with(rf_nbd *nbd, rf_nbd_check *check, const void *data);

/* The disk's size in bytes. */
uint64_t rf_nbd_size(const rf_nbd *nbd);

/* Each blocks until the server has answered. */
int rf_nbd_read(rf_nbd *nbd, void *bytes, size_t size, uint64_t offset, rf_error **err);
int rf_nbd_write(rf_nbd *nbd, const void *bytes, size_t size, uint64_t offset, rf_error **err);
int rf_nbd_zero(rf_nbd *nbd, uint64_t size, uint64_t offset, rf_error **err);
int rf_nbd_flush(rf_nbd *nbd, rf_error **err);

struct rf_extent {
    uint64_t offset, end;
};

/* In order, and not adjacent. All zero: none. */
struct rf_extents {
    struct rf_extent *items;
    size_t count;
    uint64_t bytes;
};

void rf_extents_clear(struct rf_extents *extents);
#define rf_autoextents RF_CLEANUP(rf_extents_clear)

enum rf_extent_kind {
    RF_EXTENT_DATA,  /* may hold other bytes than zeroes */
    RF_EXTENT_DIRTY, /* is marked in the bitmap that rf_nbd_connect was given */
};

/* Adds the parts of `range` that are of this kind to the empty list *ret_extents. */
int rf_nbd_extents(rf_nbd *nbd, enum rf_extent_kind kind, struct rf_extent range, struct rf_extents *ret_extents,
                   rf_error **err);

/* Sets one flag per segment in each array: it may hold other bytes than zeroes; the bitmap marks a part of it. */
int rf_nbd_map(rf_nbd *nbd, bool *data, bool *dirty, rf_error **err);

/* Starts qemu-nbd with `arguments` (options and image) and waits until it listens. It serves one client and then
 * ends. `temporary` is the directory for the overlay of --snapshot, or NULL. */
int rf_nbd_serve(const char *socket, const char *const *arguments, const char *temporary, struct rf_child *ret_server,
                 rf_error **err);
