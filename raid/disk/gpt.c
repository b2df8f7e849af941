/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * libfdisk overwrites the primary entries and then their header. After a power cut in between, Linux finds no
 * partitions (it ignores the backup by default), and a node with one disk no longer boots. So the new entries go to a
 * staging area first, and a one-sector write of the header switches over.
 */
#include "raid/disk/gpt.h"

#include "raid/inventory/bytes.h"
#include "raid/inventory/inventory.h"

#include <errno.h>
#include <unistd.h>

/* Byte offsets in the header, an entry and the protective MBR (UEFI 2.10, 5.3.2, 5.3.3, 5.2.3). */
enum { HEADER_CRC = 16, OWN_LBA = 24, OTHER_LBA = 32, LAST_USABLE = 48, ENTRIES_LBA = 72, ENTRIES_CRC = 88 };
enum { ENTRY_FIRST = 32, ENTRY_LAST = 40 };
enum { MBR_TYPE = 450, MBR_SECTORS = 458, MBR_PROTECTIVE = 0xee };

enum { HEADER_BYTES = 92, ENTRY_BYTES = 128, ENTRIES_BYTES = 128 * ENTRY_BYTES, PRIMARY_LBA = 1, HOME_LBA = 2 };

struct table {
    int fd;
    unsigned sector;
    unsigned char header[HEADER_BYTES], entries[ENTRIES_BYTES];
};

static void put32(unsigned char *at, uint32_t value)
{
    value = htole32(value);
    memcpy(at, &value, sizeof(value));
}

static void put64(unsigned char *at, uint64_t value)
{
    value = htole64(value);
    memcpy(at, &value, sizeof(value));
}

static int read_at(int fd, void *bytes, size_t size, uint64_t offset, rf_error **err)
{
    errno = EIO; /* for a short read */
    if (pread(fd, bytes, size, (off_t)offset) != (ssize_t)size)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the partition table");
    return 0;
}

static int write_flushed(int fd, const void *bytes, size_t size, uint64_t offset, rf_error **err)
{
    errno = EIO; /* for a short write */
    if (pwrite(fd, bytes, size, (off_t)offset) != (ssize_t)size || fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write the partition table");
    return 0;
}

static uint64_t entry_sectors(const struct table *table)
{
    return (ENTRIES_BYTES + table->sector - 1) / table->sector;
}

/* In the unused gap before the first partition. */
static uint64_t staging_lba(const struct table *table)
{
    return HOME_LBA + entry_sectors(table);
}

static void update_checksums(struct table *table)
{
    put32(table->header + ENTRIES_CRC, rf_gpt_crc(table->entries, ENTRIES_BYTES));
    put32(table->header + HEADER_CRC, 0);
    put32(table->header + HEADER_CRC, rf_gpt_crc(table->header, HEADER_BYTES));
}

static int load(struct table *table, rf_error **err)
{
    if (read_at(table->fd, table->header, HEADER_BYTES, table->sector, err) < 0)
        return -1;
    const uint32_t crc = rf_le32(table->header + HEADER_CRC);
    const uint64_t lba = rf_le64(table->header + ENTRIES_LBA);
    const bool standard = lba == HOME_LBA || lba == staging_lba(table);
    if (standard && read_at(table->fd, table->entries, ENTRIES_BYTES, lba * table->sector, err) < 0)
        return -1;
    update_checksums(table);
    if (!standard || crc != rf_le32(table->header + HEADER_CRC))
        return rf_fail(err, RF_BAD_MACHINE,
                       "the primary GPT is damaged or not in the standard format; check it with `sfdisk --verify`");
    return 0;
}

static bool has_only_layout(const struct table *table, const struct rf_layout_disk *disk)
{
    for (size_t i = 0; i < ENTRIES_BYTES / ENTRY_BYTES; i++) {
        const uint64_t first = i < RF_PARTS ? disk->parts[i].start / table->sector : 0;
        if (rf_le64(table->entries + i * ENTRY_BYTES + ENTRY_FIRST) != first)
            return false;
    }
    return true;
}

/* Writes the entries, then the header that points to them. */
static int store(struct table *table, uint64_t own, uint64_t other, uint64_t entries, rf_error **err)
{
    put64(table->header + OWN_LBA, own);
    put64(table->header + OTHER_LBA, other);
    put64(table->header + ENTRIES_LBA, entries);
    update_checksums(table);
    if (write_flushed(table->fd, table->entries, ENTRIES_BYTES, entries * table->sector, err) < 0)
        return -1;
    return write_flushed(table->fd, table->header, HEADER_BYTES, own * table->sector, err);
}

static int extend_protective_mbr(int fd, uint64_t last, rf_error **err)
{
    unsigned char type, sectors[4];
    if (read_at(fd, &type, 1, MBR_TYPE, err) < 0)
        return -1;
    put32(sectors, last > UINT32_MAX ? UINT32_MAX : (uint32_t)last);
    return type == MBR_PROTECTIVE ? write_flushed(fd, sectors, sizeof(sectors), MBR_SECTORS, err) : 0;
}

int rf_gpt_extend(int fd, const struct rf_layout_disk *disk, uint64_t size, rf_error **err)
{
    struct table table = {.fd = fd, .sector = disk->logical_sector};
    if (load(&table, err) < 0)
        return -1;
    const uint64_t last = disk->size / table.sector - 1, backup = last - entry_sectors(&table);
    const uint64_t end = (disk->parts[RF_PART_DATA].start + size) / table.sector - 1;
    if (!has_only_layout(&table, disk) || end >= backup)
        return rf_fail(err, RF_BAD_MACHINE, "the disk has changed since the plan was made; run the command again");
    unsigned char *entry = table.entries + RF_PART_DATA * ENTRY_BYTES;
    if (end > rf_le64(entry + ENTRY_LAST))
        put64(entry + ENTRY_LAST, end);
    put64(table.header + LAST_USABLE, backup - 1);
    const bool staged = rf_le64(table.header + ENTRIES_LBA) != HOME_LBA; /* by an interrupted run */
    if (store(&table, last, PRIMARY_LBA, backup, err) < 0 || extend_protective_mbr(fd, last, err) < 0)
        return -1;
    if (!staged && store(&table, PRIMARY_LBA, last, staging_lba(&table), err) < 0)
        return -1;
    return store(&table, PRIMARY_LBA, last, HOME_LBA, err);
}

bool rf_gpt_is_staged(int fd, const struct rf_layout_disk *disk)
{
    struct table table = {.fd = fd, .sector = disk->logical_sector};
    return load(&table, NULL) == 0 && rf_le64(table.header + ENTRIES_LBA) != HOME_LBA;
}
