/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Data that has no signature: encryption without a header (plain dm-crypt, VeraCrypt, LUKS with its header elsewhere), a database on the
 * bare disk. Nobody can say what it is, and it is somebody's all the same. What is looked at is what clearing overwrites.
 */
#include "base/core/memory.h"
#include "raid/inventory/inventory.h"

#include <errno.h>
#include <string.h>

/* UEFI 2.10, 5.3: a header of one sector, beside it 128 entries of 128 bytes. */
enum { ENTRIES = 128 * 128 };

/* Both ends of a disk as they come from the factory, or after a discard: zeros, or what erased flash reads as. */
static bool is_blank(const char *bytes, size_t size)
{
    return (bytes[0] == 0 || bytes[0] == '\xff') && memcmp(bytes, bytes + 1, size - 1) == 0;
}

/* What rf_table_look has named already: a table without its protective MBR. */
static void forget_table(char *head, char *tail, size_t size, size_t sector)
{
    static const char magic[] = "EFI PART";
    if (memcmp(head + sector, magic, 8) == 0)
        memset(head + sector, head[0], sector + ENTRIES);
    if (memcmp(tail + size - sector, magic, 8) == 0)
        memset(tail + size - sector - ENTRIES, tail[0], sector + ENTRIES);
}

static bool is_told(const struct rf_disk *disk)
{
    return disk->signatures_count > 1 ||
           (disk->signatures_count == 1 && strcmp(disk->signatures[0].type, RF_TABLE_LEFTOVER) != 0);
}

int rf_data_look(int fd, struct rf_disk *disk, rf_error **err)
{
    if (is_told(disk) || disk->size == 0)
        return 0;
    const size_t size = disk->size < RF_WIPE_ENDS ? disk->size : RF_WIPE_ENDS;
    const off_t last = (off_t)(disk->size - size);
    rf_autofree char *head = rf_alloc(size), *tail = rf_alloc(size);
    if (pread(fd, head, size, 0) != (ssize_t)size || pread(fd, tail, size, last) != (ssize_t)size)
        return rf_fail_errno(err, RF_FAILED, errno ? errno : EIO, "cannot read its first and last MiB");
    if (disk->signatures_count && size == RF_WIPE_ENDS)
        forget_table(head, tail, size, disk->logical_sector);
    const bool begins = !is_blank(head, size);
    if (!begins && is_blank(tail, size))
        return 0;
    struct rf_signature *signature = rf_array_add(&disk->signatures, &disk->signatures_count, sizeof(*signature));
    *signature = (struct rf_signature){
        .type = rf_strdup(RF_DATA_UNKNOWN), .usage = rf_strdup("other"), .offset = begins ? 0 : (uint64_t)last};
    return 0;
}
