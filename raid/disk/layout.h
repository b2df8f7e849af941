/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What will stand on the disks: partitions, arrays, volumes and file systems, with every name and UUID derived from the
 * node's id. Pure: the same profile and machine give the same layout, byte for byte.
 *
 *   every disk      1  bios    1 MiB     GRUB for BIOS
 *                   2  esp     512 MiB   FAT32, one per disk, never mirrored by md
 *                   3  system  32 GiB    md RAID1 over all members → btrfs: subvolumes roots and state
 *                   4  data    the rest  md at the profile's level → (LUKS2) → LVM volume group → volume images → XFS
 *                                        and, where that is encrypted, a small volume private → XFS
 *
 * A spare disk carries the same: its partitions are spares of both arrays, so one disk takes a lost one's place in both, and its
 * boot loaders are there already when it does. Which disk is the spare is md's business from then on.
 */
#pragma once

#include "base/core/ident.h"
#include "raid/disk/match.h"

/* Everything is aligned to this, as fdisk(8) and the firmware's flash blocks like it. */
#define RF_LAYOUT_ALIGN (UINT64_C(1) << 20)

#define RF_LAYOUT_BIOS (UINT64_C(1) << 20)
#define RF_LAYOUT_ESP (UINT64_C(512) << 20)

/* The system takes 32 GiB, or half of a disk under 64 GiB, but never less than 8 GiB: two roots (the running one and the
 * next) with room for logs. */
#define RF_LAYOUT_SYSTEM (UINT64_C(32) << 30)
#define RF_LAYOUT_SYSTEM_MIN (UINT64_C(8) << 30)
#define RF_LAYOUT_DATA_MIN (UINT64_C(2) << 30)

/* Left free at the end of each disk: another maker's disk "of the same size", or the provider's next volume, may be some
 * sectors smaller and still has to fit as a replacement. The backup GPT lies in it too. */
#define RF_LAYOUT_TAIL (UINT64_C(64) << 20)

/* A disk that is larger than what is used of it is said where it is by so much: less is what two makers' "same size" differ by. */
#define RF_LAYOUT_WORTH_SAYING (UINT64_C(1) << 30)

/* A data partition is fully used if md leaves less than this of it: metadata (64 MiB) and rounding to chunks. */
#define RF_LAYOUT_MEMBER_SLACK (UINT64_C(512) << 20)

/* Share of the volume group that the images get at first; the rest is for replicated volumes and snapshots. XFS grows
 * while mounted and never shrinks, so the cautious way is to start with less. */
#define RF_LAYOUT_IMAGES_PERCENT 80

/* The volume for what must not lie in the clear (base/core/private.h): keys, and some MiB for each guest with UEFI. Of a small disk a sixth, which fits beside the
 * images, and still is more than the 300 MB that XFS takes at least (mkfs.xfs(8)). */
#define RF_LAYOUT_PRIVATE (UINT64_C(2) << 30)
#define RF_LAYOUT_PRIVATE_PART 6

/* UEFI 2.10, table 5.7; GNU GRUB manual, "BIOS installation"; systemd's Discoverable Partitions. Lower case. */
#define RF_TYPE_BIOS "21686148-6449-6e6f-744e-656564454649"
#define RF_TYPE_ESP "c12a7328-f81f-11d2-ba4b-00a0c93ec93b"
#define RF_TYPE_RAID "a19d880f-05fc-4d3b-a006-743f0f84911e"
#define RF_TYPE_DATA "0fc63daf-8483-4772-8e79-3d69d8477de4"

/* Where arrays appear, under their own names. */
#define RF_ARRAY_DIR "/dev/md/"
#define RF_SYSTEM_DEVICE RF_ARRAY_DIR "system"
#define RF_DATA_DEVICE RF_ARRAY_DIR "data"

enum rf_part { RF_PART_BIOS, RF_PART_ESP, RF_PART_SYSTEM, RF_PART_DATA, RF_PARTS };

struct rf_layout_part {
    const char *name;      /* GPT name: "rf-system" */
    const char *type_uuid; /* GPT type GUID */
    unsigned number;
    uint64_t start, size; /* bytes */
    char uuid[RF_UUID_TEXT];
    char *device; /* "/dev/disk/by-partuuid/…" */
};

struct rf_consent; /* raid/disk/consent.h */

struct rf_layout_disk {
    const char *node_id; /* borrowed from the layout */
    unsigned member;     /* from 1: which disk of the node; stays with the disk */
    char *name;          /* kernel name when it was recorded: for people */
    char *serial, *wwn, *by_path, *model;
    enum rf_disk_qualifier qualifier;
    bool has_lookalike; /* rf_disk_has_lookalike */
    uint64_t size;
    unsigned logical_sector, physical_sector; /* bytes; RF_LAYOUT_ALIGN is a multiple of both */
    uint64_t
        unused;     /* bytes behind its last partition, besides RF_LAYOUT_TAIL: there because another disk is smaller */
    bool committed; /* rf_disk_committed: an installation of this node was finished on it */
    char table_uuid[RF_UUID_TEXT];
    enum rf_part first_part; /* RF_PART_DATA for a pool's disk, which lacks the others */
    struct rf_layout_part parts[RF_PARTS];
    uint64_t data_target;                    /* size that the data partition can grow to; the same for all disks */
    struct rf_layout_encryption *encryption; /* its own, in a pool without an array; else NULL */
    struct rf_consent
        *consent; /* what lies on it may be destroyed; NULL: nothing but this node's own is ever written over */
};

struct rf_layout_array {
    const char *name; /* "system", "data" */
    char *device;     /* "/dev/md/system" */
    char uuid[RF_UUID_TEXT];
    enum rf_level level;
    enum rf_copies copies; /* of RAID10 */
    unsigned
        raid_disks; /* members that it is made for: fewer than members_count with spares, more where one is missing */
    char **members; /* partitions by PARTUUID, in the order of the disks: those that are there */
    size_t members_count;
    bool committed[RF_MEMBERS_MAX];     /* by member: its disk is; what it held is never written over */
    uint64_t size;                      /* of one member */
    const struct rf_layout_disk *disks; /* all of the layout, borrowed: a member's disk is known by its own identity */
    size_t disks_count;
};

/* How many of its partitions are not needed, and how many it begins without. */
static inline unsigned rf_array_spares(const struct rf_layout_array *array)
{
    return array->members_count > array->raid_disks ? (unsigned)array->members_count - array->raid_disks : 0;
}

static inline unsigned rf_array_missing(const struct rf_layout_array *array)
{
    return array->members_count < array->raid_disks ? array->raid_disks - (unsigned)array->members_count : 0;
}

/* LUKS2 between the array `data` and its volume group. */
struct rf_layout_encryption {
    enum rf_unlock unlock; /* RF_UNLOCK_NONE: there is none, and the rest is only what would be */
    char *array;           /* the data array's device */
    char *name, *device;   /* the opened one's: "rf_1a2b3c4d_data", and "/dev/mapper/…" */
    char uuid[RF_UUID_TEXT];
    char *tang_url, *tang_thumbprint; /* or NULL */
    char *parent;                     /* for a pool: the mapping of array data, which unlocks it; else NULL */
    char *recipients;                 /* rf_profile_recipients: who can read the recovery key; or NULL */
    bool committed;                   /* a disk of the node is: it is never made anew */
};

struct rf_layout_volume {
    char *group; /* "rf_1a2b3c4d": not the same on any two nodes, so that disks of one never collide in another */
    const char *name;
    char *physical;   /* the data array's device; where that is encrypted, what it is opened as */
    char *device;     /* "/dev/GROUP/NAME" */
    uint64_t size;    /* whole MiB; 0: `percent` of the group */
    unsigned percent; /* storage.images */
    bool committed;   /* a disk of the node is: group and volume are never made anew */
};

struct rf_layout_filesystem {
    char *id;                          /* "esp-1", "system", "images": unique */
    const char *type;                  /* libblkid's TYPE: "vfat", "btrfs", "xfs" */
    char *device;                      /* what it is made on */
    char uuid[RF_UUID_TEXT];           /* as libblkid shows it; vfat: "1A2B-3C4D" */
    char *label;                       /* set last: a file system of ours that has one is complete */
    bool committed;                    /* its disk is (ESP), or any disk of the node: it is never made anew */
    const struct rf_layout_disk *disk; /* whose ESP it is, borrowed from the layout; else NULL */
};

typedef struct rf_layout {
    char *node_id;                /* of a pool's layout: rf_pool_id */
    char *pool_array;             /* of a pool's layout, which has only `data`, `encryption` and one file system */
    struct rf_layout_disk *disks; /* by member number */
    size_t disks_count;
    struct rf_layout_array system, data;
    struct rf_layout_encryption encryption;
    struct rf_layout_volume images;
    struct rf_layout_volume private; /* made only with a file system "private"; on a finished node perhaps there */
    struct rf_layout_filesystem *filesystems; /* the ESPs in member order, then system, then images, then "private": of
                                                   an encrypted node that is still to be made, and mounted then only */
    size_t filesystems_count;
} rf_layout;

/* The subvolumes of the system's btrfs, NULL-terminated: "roots" (each root is a subvolume in it) and "state". */
extern const char *const rf_layout_subvolumes[];

/* From chosen disks. A disk that is already member n of this node stays n, others take the free numbers in the order of
 * their identity. Where a member is already partitioned, its sizes are kept. NULL where it can't be made: `problems` then
 * holds why (disks too small, or with sectors that nothing can be aligned to). */
rf_layout *rf_layout_new(const rf_profile *profile, const struct rf_match *match, rf_problems *problems);

/* The same for a pool. `view` is rf_pool_view of it, and `node_id` the node's own. */
rf_layout *rf_layout_of_pool(const rf_profile *view, const char *node_id, const struct rf_pool *pool,
                             const struct rf_match *match, rf_problems *problems);

void rf_layout_free(rf_layout *layout);
RF_GUARD(rf_layout, rf_layout_free);
#define rf_autolayout RF_CLEANUP(rf_guard_rf_layout)

/* By its id; NULL where there is none. The installer's fstab and boot entries take UUIDs from here. */
const struct rf_layout_filesystem *rf_layout_filesystem(const rf_layout *layout, const char *id);

/* Is it this node's disk, and marked as bootable (raid/disk/bootable.h)? The mark is set last, so whatever its arrays, volumes and
 * file systems have lost since then was the node's data, and not the rest of an interrupted run. Pure. */
bool rf_disk_committed(const char *node_id, const struct rf_disk *disk);

/* rf_disk_label_in for the disk as it was recorded. The caller frees it. */
char *rf_layout_disk_label(const struct rf_layout_disk *disk);

/* The disk of the layout as the machine has it, found by its identity; NULL where it has none. Borrowed. Pure. */
const struct rf_disk *rf_raid_recorded(const struct rf_layout_disk *disk, const rf_machine *machine);

/* Does the disk carry exactly this table already? */
bool rf_layout_disk_done(const struct rf_layout_disk *layout, const struct rf_disk *disk);

/* The layout as text for people and for tests. The caller frees it. */
char *rf_layout_text(const rf_layout *layout);
