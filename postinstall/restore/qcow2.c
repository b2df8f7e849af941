/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/qcow2.h"

#include "base/core/memory.h"
#include "postinstall/storage/image.h"

#include <endian.h>
#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#define COPIED (UINT64_C(1) << 63) /* in an L1 or L2 entry: the cluster's refcount is 1 */

enum { BLOCK = 4096, CLUSTER_BITS_MIN = 12, CLUSTER_BITS_MAX = 21, REFCOUNT_ORDER = 4 };

union header {
    struct {
        char magic[4];
        uint32_t version;
        uint64_t backing_offset;
        uint32_t backing_size, cluster_bits;
        uint64_t size;
        uint32_t encryption, l1_size;
        uint64_t l1_offset, refcount_offset;
        uint32_t refcount_clusters, snapshots;
        uint64_t snapshots_offset, incompatible, compatible, autoclear;
        uint32_t refcount_order;
    };
    alignas(BLOCK) char bytes[BLOCK];
};

/* The L1 table or the refcount table, whose entries point to blocks of one cluster. */
struct table {
    uint64_t offset, flags;
    size_t count;
    uint64_t *entries; /* big-endian */
    void **blocks;     /* by entry; only those that the current commit changes */
    bool changed;      /* `entries` differs from the file */
};

struct rf_qcow2 {
    int fd;
    size_t cluster;
    struct table map, refcounts;
    _Atomic uint64_t end;
};

static uint64_t round_up(uint64_t size, size_t unit)
{
    return (size + unit - 1) / unit * unit;
}

static void *new_block(size_t size)
{
    void *block = aligned_alloc(BLOCK, size);
    if (!block)
        abort(); /* out of memory, as in base/core/memory.h */
    return memset(block, 0, size);
}

/* qemu-img does not pad the last table, so `block` must be zeroed. */
static int read_block(int fd, void *block, size_t size, uint64_t offset, rf_error **err)
{
    const ssize_t done = TEMP_FAILURE_RETRY(pread(fd, block, size, (off_t)offset));
    return done > 0 ? 0 : rf_fail_errno(err, RF_FAILED, done ? errno : EIO, "cannot read the qcow2 metadata");
}

static int write_block(int fd, const void *block, size_t size, uint64_t offset, rf_error **err)
{
    const ssize_t done = TEMP_FAILURE_RETRY(pwrite(fd, block, size, (off_t)offset));
    if (done == (ssize_t)size)
        return 0;
    return rf_fail_errno(err, RF_FAILED, done < 0 ? errno : ENOSPC, "cannot write the qcow2 metadata");
}

static int flush(int fd, rf_error **err)
{
    return fdatasync(fd) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot flush the file") : 0;
}

static int resize(int fd, uint64_t size, rf_error **err)
{
    return rf_image_set_length(fd, size) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot resize the file") : 0;
}

static size_t table_size(const rf_qcow2 *image, size_t count)
{
    return round_up(count * sizeof(uint64_t), image->cluster);
}

static uint64_t block_offset(const struct table *table, size_t index)
{
    return be64toh(table->entries[index]) & ~table->flags;
}

static void table_clear(struct table *table)
{
    for (size_t i = 0; i < table->count; i++)
        free(table->blocks[i]);
    free(table->blocks);
    free(table->entries);
}

/* Makes room for `count` entries, of which the file has the first `stored`. */
static int table_load(rf_qcow2 *image, struct table *table, size_t stored, size_t count, rf_error **err)
{
    table_clear(table);
    table->count = count;
    table->entries = new_block(table_size(image, count));
    table->blocks = rf_alloc(count * sizeof(*table->blocks));
    return read_block(image->fd, table->entries, table_size(image, stored), table->offset, err);
}

/* The blocks are durable before the table points to them. */
static int table_store(rf_qcow2 *image, struct table *table, rf_error **err)
{
    for (size_t i = 0; i < table->count; i++) {
        rf_autofree void *block = RF_STEAL(table->blocks[i]);
        if (block && write_block(image->fd, block, image->cluster, block_offset(table, i), err) < 0)
            return -1;
    }
    if (table->changed &&
        (flush(image->fd, err) < 0 ||
         write_block(image->fd, table->entries, table_size(image, table->count), table->offset, err) < 0))
        return -1;
    table->changed = false;
    return flush(image->fd, err);
}

static int set_refcounts(rf_qcow2 *image, uint64_t offset, uint64_t size, uint16_t value, rf_error **err);

/* Reads or allocates a block, which the table's next store writes. */
static void *table_block(rf_qcow2 *image, struct table *table, size_t index, rf_error **err)
{
    if (index >= table->count) {
        rf_fail(err, RF_FAILED, "the data exceeds the image's size");
        return NULL;
    }
    if (table->blocks[index])
        return table->blocks[index];
    void *block = table->blocks[index] = new_block(image->cluster);
    if (table->entries[index])
        return read_block(image->fd, block, image->cluster, block_offset(table, index), err) < 0 ? NULL : block;
    table->entries[index] = htobe64(rf_qcow2_allocate(image, image->cluster) | table->flags);
    table->changed = true;
    return set_refcounts(image, block_offset(table, index), image->cluster, 1, err) < 0 ? NULL : block;
}

static size_t refcounts_per_block(const rf_qcow2 *image)
{
    return image->cluster / sizeof(uint16_t);
}

static int set_refcounts(rf_qcow2 *image, uint64_t offset, uint64_t size, uint16_t value, rf_error **err)
{
    const size_t per_block = refcounts_per_block(image);
    for (uint64_t cluster = offset / image->cluster; cluster < (offset + size) / image->cluster; cluster++) {
        uint16_t *block = table_block(image, &image->refcounts, cluster / per_block, err);
        if (!block)
            return -1;
        block[cluster % per_block] = htobe16(value);
    }
    return 0;
}

static int map_extent(rf_qcow2 *image, struct rf_qcow2_extent extent, rf_error **err)
{
    const size_t per_block = image->cluster / sizeof(uint64_t);
    for (uint64_t done = 0; done < extent.size; done += image->cluster) {
        const uint64_t cluster = (extent.disk_offset + done) / image->cluster;
        uint64_t *block = table_block(image, &image->map, cluster / per_block, err);
        if (!block)
            return -1;
        block[cluster % per_block] = htobe64((extent.file_offset + done) | COPIED);
    }
    return set_refcounts(image, extent.file_offset, extent.size, 1, err);
}

/* The data and its refcounts are durable before the map points to them. */
int rf_qcow2_commit(rf_qcow2 *image, const struct rf_qcow2_extent *extents, size_t count, rf_error **err)
{
    for (size_t i = 0; i < count; i++)
        if (map_extent(image, extents[i], err) < 0)
            return -1;
    return table_store(image, &image->refcounts, err) < 0 ? -1 : table_store(image, &image->map, err);
}

/* Not the file's size, which includes whatever an interrupted writer did not commit. */
static int find_end(rf_qcow2 *image, rf_error **err)
{
    const size_t per_block = refcounts_per_block(image);
    for (size_t index = image->refcounts.count; index--;) {
        if (!image->refcounts.entries[index])
            continue;
        const uint16_t *block = table_block(image, &image->refcounts, index, err);
        if (!block)
            return -1;
        for (size_t used = per_block; used; used--)
            if (block[used - 1]) {
                image->end = (index * per_block + used) * image->cluster;
                return 0;
            }
    }
    return rf_fail(err, RF_FAILED, "the image has no refcounts");
}

/* Moves the table to the file's end. One cluster of it covers 16 TiB with the default cluster size. */
static int grow_refcounts(rf_qcow2 *image, union header *header, size_t count, rf_error **err)
{
    struct table *table = &image->refcounts;
    const uint64_t old_offset = table->offset, old_size = table_size(image, table->count);
    const uint64_t size = table_size(image, count);
    if (table_load(image, table, table->count, size / sizeof(uint64_t), err) < 0)
        return -1;
    table->offset = rf_qcow2_allocate(image, size);
    table->changed = true;
    header->refcount_offset = htobe64(table->offset);
    header->refcount_clusters = htobe32((uint32_t)(size / image->cluster));
    if (set_refcounts(image, table->offset, size, 1, err) < 0 || table_store(image, table, err) < 0 ||
        write_block(image->fd, header, BLOCK, 0, err) < 0 || flush(image->fd, err) < 0)
        return -1;
    return set_refcounts(image, old_offset, old_size, 0, err);
}

/* Writes that extend a file do not run concurrently, so it gets its largest size now. */
static int make_room(rf_qcow2 *image, union header *header, uint64_t bytes, rf_error **err)
{
    const uint64_t end = image->end + round_up(bytes, image->cluster) + image->map.count * image->cluster;
    const size_t blocks = end / image->cluster / (refcounts_per_block(image) - 2) + 2; /* they count themselves too */
    if (rf_qcow2_trim(image, err) < 0 || resize(image->fd, end + blocks * image->cluster, err) < 0)
        return -1;
    return blocks > image->refcounts.count ? grow_refcounts(image, header, blocks, err) : 0;
}

static bool is_plain(const union header *header)
{
    const uint32_t bits = be32toh(header->cluster_bits);
    return memcmp(header->magic, "QFI\xfb", sizeof(header->magic)) == 0 && be32toh(header->version) == 3 &&
           bits >= CLUSTER_BITS_MIN && bits <= CLUSTER_BITS_MAX && be32toh(header->refcount_order) == REFCOUNT_ORDER &&
           !header->backing_offset && !header->encryption && !header->snapshots && !header->incompatible &&
           !header->autoclear;
}

rf_qcow2 *rf_qcow2_open(int fd, uint64_t bytes, rf_error **err)
{
    union header header = {};
    if (read_block(fd, &header, BLOCK, 0, err) < 0)
        return NULL;
    if (!is_plain(&header)) {
        rf_fail(err, RF_FAILED, "the file is not a plain qcow2 image");
        return NULL;
    }
    rf_autoqcow2 rf_qcow2 *image = rf_alloc(sizeof(*image));
    image->fd = fd;
    image->cluster = (size_t)1 << be32toh(header.cluster_bits);
    image->map = (struct table){.offset = be64toh(header.l1_offset), .flags = COPIED};
    image->refcounts.offset = be64toh(header.refcount_offset);
    const size_t tables = be32toh(header.l1_size);
    const size_t blocks = be32toh(header.refcount_clusters) * image->cluster / sizeof(uint64_t);
    if (table_load(image, &image->map, tables, tables, err) < 0 ||
        table_load(image, &image->refcounts, blocks, blocks, err) < 0 || find_end(image, err) < 0 ||
        make_room(image, &header, bytes, err) < 0)
        return NULL;
    return RF_STEAL(image);
}

void rf_qcow2_free(rf_qcow2 *image)
{
    if (!image)
        return;
    table_clear(&image->map);
    table_clear(&image->refcounts);
    free(image);
}

size_t rf_qcow2_cluster_size(const rf_qcow2 *image)
{
    return image->cluster;
}

uint64_t rf_qcow2_allocate(rf_qcow2 *image, uint64_t size)
{
    return atomic_fetch_add(&image->end, size);
}

int rf_qcow2_trim(rf_qcow2 *image, rf_error **err)
{
    return resize(image->fd, image->end, err);
}
