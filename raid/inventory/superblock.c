/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/inventory/superblock.h"

#include "base/core/memory.h"
#include "raid/inventory/bytes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdckdint.h>
#include <unistd.h>

/* struct mdp_superblock_1 of the kernel's include/uapi/linux/raid/md_p.h, little endian: bytes from its start. */
enum {
    MD_VERSION = 4,
    MD_FEATURES = 8,
    MD_UUID = 16,
    MD_MADE = 64, /* ctime; up to MD_RAID_DISKS follows what mdadm compares besides (compare_super1 in its super1.c) */
    MD_LEVEL = 72,
    MD_LAYOUT = 76,
    MD_USED_SECTORS = 80, /* of each member, 512 bytes each */
    MD_CHUNK = 88,
    MD_RAID_DISKS = 92,
    MD_HEAD = 96,
    MD_RESHAPE_POSITION = 104,
    MD_DEV_NUMBER = 160,
    MD_EVENTS = 200,
    MD_RESYNC_OFFSET = 208, /* all ones: nothing is to be compared */
    MD_MAX_DEV = 220,
    MD_DEV_ROLES = 256
};

/* Of the features. */
enum {
    MD_FILLED = 2, /* this member has not got all of its data yet */
    MD_RESHAPE = 4 /* the data is on its way to another number of members */
};

/* A superblock of metadata 1.2 begins here, and is as large as its list of roles may become. */
enum { MD_UUID_SIZE = 16, MD_AT = 4096, MD_SIZE = 4096, MD_DEVICES_MAX = (MD_SIZE - MD_DEV_ROLES) / 2 };

#define MD_MAGIC 0xa92b4efcU

/* struct xfs_dsb of the kernel's fs/xfs/libxfs/xfs_format.h, big endian. */
enum { XFS_BLOCK_SIZE = 4, XFS_BLOCKS = 8, XFS_HEAD = 16 };

/* md(4), "RAID10": the low byte counts near copies, the next one far copies, and bit 16 makes those "offset". */
static char *raid10_layout(uint32_t layout)
{
    unsigned near = layout & 0xff, far = layout >> 8 & 0xff;
    if (far <= 1)
        return rf_format("n%u", near);
    return rf_format("%s%u", layout & 1U << 16 ? "o" : "f", far);
}

static void fill_md(const unsigned char *head, struct rf_signature *signature)
{
    if (rf_le32(head + MD_VERSION) != 1)
        return; /* 0.90 is laid out otherwise, and never ours */
    int32_t level = (int32_t)rf_le32(head + MD_LEVEL);
    free(signature->level);
    free(signature->layout);
    signature->level = level < 0 ? rf_strdup("linear") : rf_format("raid%d", level);
    signature->layout = level == 10 ? raid10_layout(rf_le32(head + MD_LAYOUT)) : NULL;
    signature->members = rf_le32(head + MD_RAID_DISKS);
    const uint64_t sectors = rf_le64(head + MD_USED_SECTORS);
    signature->size = sectors <= INT64_MAX / 512 ? sectors * 512 : 0;
}

static void fill_xfs(const unsigned char *head, struct rf_signature *signature)
{
    uint32_t block;
    uint64_t blocks, size;
    memcpy(&block, head + XFS_BLOCK_SIZE, sizeof(block));
    memcpy(&blocks, head + XFS_BLOCKS, sizeof(blocks));
    if (!ckd_mul(&size, be64toh(blocks), (uint64_t)be32toh(block)) && size <= INT64_MAX)
        signature->size = size;
}

void rf_superblock_fill(int fd, uint64_t base, struct rf_signature *signature)
{
    static const struct {
        const char *type;
        size_t size;
        void (*fill)(const unsigned char *head, struct rf_signature *signature);
    } kinds[] = {{"linux_raid_member", MD_HEAD, fill_md}, {"xfs", XFS_HEAD, fill_xfs}};
    unsigned char head[MD_HEAD];
    for (size_t i = 0; i < RF_COUNT(kinds); i++)
        if (strcmp(signature->type, kinds[i].type) == 0 &&
            pread(fd, head, kinds[i].size, (off_t)(base + signature->offset)) == (ssize_t)kinds[i].size)
            kinds[i].fill(head, signature);
}

static int read_md(const char *path, unsigned char block[MD_SIZE], rf_error **err)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) /* md writes past the page cache (raid/inventory/disk_probe.c) */
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    if (fd < 0 || pread(fd, block, MD_SIZE, MD_AT) != MD_SIZE)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the superblock on %s", path);
    return 0;
}

/* Has the device of that number a place in the array? md_p.h gives the roles above all places to spares and to what has failed. */
static bool has_place(const unsigned char *block, uint32_t number)
{
    uint16_t role = UINT16_MAX;
    if (number < rf_le32(block + MD_MAX_DEV) && number < MD_DEVICES_MAX)
        memcpy(&role, block + MD_DEV_ROLES + 2 * number, sizeof(role));
    return le16toh(role) < rf_le32(block + MD_RAID_DISKS);
}

int rf_superblock_counts(const char *member, const char *running, bool *ret_counts, rf_error **err)
{
    unsigned char asked[MD_SIZE], other[MD_SIZE];
    if (read_md(member, asked, err) < 0 || read_md(running, other, err) < 0)
        return -1;
    /* its own number: whoever has that now got it when the member was gone */
    const uint32_t own = rf_le32(asked + MD_DEV_NUMBER), number = rf_le32(other + MD_DEV_NUMBER);
    *ret_counts = number != own && has_place(asked, number);
    return 0;
}

static bool is_at_work(const unsigned char *block)
{
    return has_place(block, rf_le32(block + MD_DEV_NUMBER));
}

/* The superblock that was written last: it knows who was there then. A spare's does not count: it may be ahead (load_devices in mdadm's Assemble.c). */
static bool read_newest(char *const *members, unsigned char newest[MD_SIZE])
{
    uint64_t events = 0;
    for (; *members; members++) {
        unsigned char block[MD_SIZE];
        if (read_md(*members, block, NULL) < 0 || rf_le32(block + MD_VERSION) != 1 || !is_at_work(block) ||
            rf_le64(block + MD_EVENTS) <= events)
            continue;
        events = rf_le64(block + MD_EVENTS);
        memcpy(newest, block, MD_SIZE);
    }
    return events > 0;
}

/* md takes one whose count is one behind as well: the power went between two superblocks (analyze_sbs in the kernel's md.c). */
static bool is_whole(const unsigned char *newest, const char *member)
{
    unsigned char block[MD_SIZE];
    return read_md(member, block, NULL) == 0 && rf_le64(block + MD_EVENTS) + 1 >= rf_le64(newest + MD_EVENTS) &&
           !(rf_le32(block + MD_FEATURES) & MD_FILLED) && has_place(newest, rf_le32(block + MD_DEV_NUMBER));
}

bool rf_superblock_unclean(char *const *members)
{
    unsigned char newest[MD_SIZE];
    if (!read_newest(members, newest) || rf_le64(newest + MD_RESYNC_OFFSET) == UINT64_MAX)
        return false;
    const uint32_t level = rf_le32(newest + MD_LEVEL), disks = rf_le32(newest + MD_RAID_DISKS);
    const uint32_t parity = level == 5 ? 1 : level == 6 ? 2 : 0;
    uint32_t whole = 0;
    for (; *members; members++)
        whole += is_whole(newest, *members);
    return whole < disks && whole + parity >= disks;
}

bool rf_superblock_written(const char *member)
{
    unsigned char block[MD_SIZE];
    return read_md(member, block, NULL) < 0 || rf_le32(block + MD_VERSION) != 1 || rf_le64(block + MD_EVENTS) > 0;
}

bool rf_superblock_same(const char *member, const char *other)
{
    unsigned char one[MD_SIZE], two[MD_SIZE];
    return read_md(member, one, NULL) == 0 && read_md(other, two, NULL) == 0 && rf_le32(one) == MD_MAGIC &&
           rf_le32(two) == MD_MAGIC && memcmp(one + MD_UUID, two + MD_UUID, MD_UUID_SIZE) == 0;
}

/* With `newest`, or before it where the power went between the two. Two that ran without each other may have come to the same count by chance. */
static bool is_of_its_moment(const unsigned char *newest, const unsigned char *block)
{
    return is_at_work(block) && rf_le64(block + MD_EVENTS) + 1 >= rf_le64(newest + MD_EVENTS) &&
           has_place(newest, rf_le32(block + MD_DEV_NUMBER));
}

static bool begins_reshape(const unsigned char *block)
{
    return rf_le32(block + MD_FEATURES) & MD_RESHAPE && rf_le64(block + MD_RESHAPE_POSITION) == 0;
}

/* Did it count any of the newest as at work when it was written? Who did not has gone on without them, and may hold what they do not. */
static bool knows_newest(const unsigned char *block, char *const *members, const enum rf_md_side *sides)
{
    unsigned char other[MD_SIZE];
    for (size_t i = 0; members[i]; i++)
        if (sides[i] == RF_MD_NEWEST && read_md(members[i], other, NULL) == 0 &&
            has_place(block, rf_le32(other + MD_DEV_NUMBER)))
            return true;
    return false;
}

static enum rf_md_side side_of(const unsigned char *newest, const unsigned char *block)
{
    if (rf_le32(block + MD_RAID_DISKS) == rf_le32(newest + MD_RAID_DISKS) &&
        rf_le64(block + MD_USED_SECTORS) == rf_le64(newest + MD_USED_SECTORS))
        return RF_MD_NEWEST;
    return is_of_its_moment(newest, block) ? RF_MD_CUT_OFF : RF_MD_OLD;
}

enum rf_md_split rf_superblock_split(char *const *members, enum rf_md_side *ret_sides)
{
    unsigned char newest[MD_SIZE], block[MD_SIZE];
    bool apart = false, cut = false, known = read_newest(members, newest);
    for (size_t i = 0; members[i]; i++) {
        ret_sides[i] = RF_MD_NEWEST;
        if (!known || read_md(members[i], block, NULL) < 0)
            continue;
        known = memcmp(block + MD_MADE, newest + MD_MADE, MD_USED_SECTORS - MD_MADE) == 0 &&
                rf_le32(block + MD_CHUNK) == rf_le32(newest + MD_CHUNK);
        ret_sides[i] = side_of(newest, block);
        apart |= ret_sides[i] != RF_MD_NEWEST;
        cut |= ret_sides[i] == RF_MD_CUT_OFF;
    }
    for (size_t i = 0; members[i] && known; i++)
        if (ret_sides[i] == RF_MD_OLD && read_md(members[i], block, NULL) == 0)
            known = knows_newest(block, members, ret_sides);
    if (known && apart)
        return cut && begins_reshape(newest) ? RF_MD_UNDO : RF_MD_APART;
    for (size_t i = 0; members[i]; i++)
        ret_sides[i] = RF_MD_NEWEST;
    return RF_MD_ONE;
}
