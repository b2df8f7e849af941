/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The md superblocks of an array's members. Each 512 bytes of the input begin one member's superblock. */
#include "raid/inventory/superblock.h"
#include "tests/fuzz/fuzz.h"

enum { MEMBERS_MAX = 4, HEAD = 512, SUPERBLOCK_AT = 4096, SUPERBLOCK_SIZE = 4096 };

static void fill(const char *path, const char *type)
{
    struct rf_signature signature = {.type = (char *)type, .offset = SUPERBLOCK_AT};
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    rf_superblock_fill(fd, 0, &signature);
    REQUIRE(signature.size <= INT64_MAX); /* it becomes a JSON integer */
    free(signature.level);
    free(signature.layout);
}

static void compare(char *const *members, size_t count)
{
    enum rf_md_side sides[MEMBERS_MAX];
    bool counts;
    rf_error *error = NULL;
    fuzz_accepted(rf_superblock_counts(members[0], members[count - 1], &counts, &error), &error);
    REQUIRE(rf_superblock_same(members[0], members[count - 1]) == rf_superblock_same(members[count - 1], members[0]));
    rf_superblock_written(members[0]);
    rf_superblock_unclean(members);
    const enum rf_md_split split = rf_superblock_split(members, sides);
    for (size_t i = 0; i < count; i++)
        REQUIRE(split != RF_MD_ONE || sides[i] == RF_MD_NEWEST);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *members[MEMBERS_MAX + 1] = {0};
    unsigned count = 0;
    for (size_t at = 0; count < MEMBERS_MAX && at < size; at += HEAD, count++) {
        uint8_t block[SUPERBLOCK_SIZE] = {0};
        memcpy(block, data + at, size - at < sizeof(block) ? size - at : sizeof(block));
        members[count] = fuzz_file(count, SUPERBLOCK_AT, block, sizeof(block));
    }
    if (count) {
        fill(members[0], "linux_raid_member");
        fill(members[0], "xfs");
        compare(members, count);
    }
    for (unsigned i = 0; i < count; i++) {
        unlink(members[i]);
        free(members[i]);
    }
    return 0;
}
