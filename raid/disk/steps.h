/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps that turn a layout into reality, and what they share. Every device is named by an identity that derives from
 * the node's id (PARTUUID, array name and UUID, volume group), never by a kernel name that was seen earlier.
 */
#pragma once

#include "base/run/step.h"
#include "raid/disk/layout.h"

extern const struct rf_step_ops rf_step_clear;     /* arg: struct rf_consent (raid/disk/consent.h) */
extern const struct rf_step_ops rf_step_partition; /* arg: struct rf_layout_disk */

/* Is it that disk, by size and identity (rf_disk_answers_to)? Steps that write check its contents too. Pure. */
bool rf_layout_disk_is(const struct rf_layout_disk *wanted, const struct rf_disk *disk);

/* Finds the disk by its identity (rf_layout_disk_is), opens its device with `flags`
 * and looks again that the device behind the descriptor is that disk. Exactly one must be found. `ret_disk` gets a fresh
 * inventory of it, signatures and table included; the caller clears it and closes the descriptor. With NULL for
 * `ret_disk`, the contents are not read. */
int rf_disk_open(const struct rf_layout_disk *wanted, int flags, int *ret_fd, struct rf_disk *ret_disk, rf_error **err);

/* For what takes a path: does the link `device` ("/dev/disk/by-partuuid/…") lead to that partition, where the layout has it, on the disk with
 * the identity that was recorded? A link follows whichever disk says that it has the partition, a copy too. A link that does not
 * exist, or is none of these disks' partitions, is somebody else's question. `sysroot` is "" but in tests. Reads /sys only. */
int rf_part_check(const char *sysroot, const struct rf_layout_disk *disks, size_t count, const char *device,
                  rf_error **err);

/* Writes the table: GPT with our disk GUID and all partitions, signatures in the new partitions' areas wiped, the kernel told.
 * `fd` is open for writing; `path` is for messages. No check of what is there: rf_step_partition does that. A table
 * without partitions comes first, and each time the backup before the primary and the protective MBR last: a kill leaves a disk that looks
 * blank, or one that is known as this node's. */
int rf_partition_write(int fd, const char *path, const struct rf_layout_disk *layout, rf_error **err);

/* Writes the layout's table again, which is there already but for its primary copy: libfdisk takes it from the backup, with the attributes that
 * it has by now. The kernel is not told. A kill leaves the backup as it is. */
int rf_partition_mend(int fd, const char *path, const struct rf_layout_disk *layout, rf_error **err);

/* Has the kernel all of the layout's partitions on the disk of that name ("sda"), each where it belongs? Reads /sys only. */
bool rf_kernel_table_is(const char *disk, const struct rf_layout_disk *layout);

/* The kernel forgets whatever partitions it knew of the disk and takes the layout's (BLKPG), without reading the disk. `fd` is open for writing and
 * alone (O_EXCL). One that something has open is waited for, up to 10 s; then it fails, and the kernel has some of the old ones. Repeatable. */
int rf_kernel_table_set(int fd, const struct rf_layout_disk *layout, rf_error **err);

/* Gives the kernel the new size of one partition, which may be in use. Repeatable. */
int rf_kernel_table_resize(int fd, const struct rf_layout_part *part, rf_error **err);

/* Waits until udev has made these links (NULL-terminated), by udevadm(8). */
int rf_wait_devices(struct rf_step_env *env, const char *const *devices, rf_error **err);
