/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a superblock says that libblkid does not pass on. */
#pragma once

#include "raid/inventory/machine.h"

/* Fills level, layout, members and used size of an md member's signature (metadata 1.x), and size of an XFS's,
 * from the superblock in the device
 * behind `fd`; the signature's offset counts from `base`, bytes from the device's start. Other types, and what can't be read, stay as
 * they are: the planner then knows less and plans less. Reads only. */
void rf_superblock_fill(int fd, uint64_t base, struct rf_signature *signature);

/* When `member` was last written, did it count `running`, another partition with a superblock of the same array, as a member at work? One that
 * counts none of those which run now went on without them, and may hold what they do not. *ret_counts is set on success. Reads only. */
int rf_superblock_counts(const char *member, const char *running, bool *ret_counts, rf_error **err);

/* Was a RAID5 or RAID6 written to without all of its members when the power went, and are enough of them here (paths of partitions, NULL-terminated)?
 * Then the parity beside the last writes may be wrong, and what the missing member held there with it, so the kernel does not start the array
 * unless it is told to (md(4), "UNCLEAN SHUTDOWN"). What can't be read is not here. Reads only. */
bool rf_superblock_unclean(char *const *members);

/* Has the array of this member ever been written to? md counts an event before the first write. What can't be read may have been. Reads only. */
bool rf_superblock_written(const char *member);

/* Do two partitions carry superblocks of the same array? What can't be read carries none. Reads only. */
bool rf_superblock_same(const char *member, const char *other);

/*
 * How the members of one array go together: mdadm takes none together that differ in member count or used size.
 * RF_MD_UNDO: the newest had written down that
 * the data moves onto more members (a reshape), and the power went before the others had, so before any of it moved. With that taken back they all go together.
 */
enum rf_md_split {
    RF_MD_ONE,   /* they do */
    RF_MD_APART, /* the array is begun with the newest, and the others come to them */
    RF_MD_UNDO
};

/* What a member says, beside the newest one at work. */
enum rf_md_side {
    RF_MD_NEWEST,  /* the same number of members */
    RF_MD_CUT_OFF, /* another one; the power went between the two superblocks */
    RF_MD_OLD      /* another one, and it was out for longer, or is a spare */
};

/* Asks `members` (paths of partitions, NULL-terminated); ret_sides has one for each, all RF_MD_NEWEST for RF_MD_ONE. What can't be read, members of arrays that were
 * made at different times, and one that went on without the newest are left to mdadm and its words. Reads only. */
enum rf_md_split rf_superblock_split(char *const *members, enum rf_md_side *ret_sides);
