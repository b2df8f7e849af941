/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A device has no end of file, and `qemu-img check` reads all tables to find the image's. See QEMU's qcow2.rst. */
#include "base/core/memory.h"
#include "postinstall/storage/image.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

enum { CLUSTER_BITS_MIN = 9, CLUSTER_BITS_MAX = 21, ORDER_V2 = 4, ORDER_MAX = 6, TABLE_MAX = 8 << 20 };
enum { DIRTY = 1, EXTENDED_L2 = 16 };

struct header {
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

static bool read_at(int fd, void *buffer, size_t size, uint64_t offset)
{
    return pread(fd, buffer, size, (off_t)offset) == (ssize_t)size;
}

/* The end of the last cluster with a refcount; 0 if the image is damaged. */
static uint64_t find_end(int fd, const struct header *header)
{
    const bool v2 = be32toh(header->version) == 2;
    const uint32_t bits = be32toh(header->cluster_bits), order = v2 ? ORDER_V2 : be32toh(header->refcount_order);
    if (bits < CLUSTER_BITS_MIN || bits > CLUSTER_BITS_MAX || order > ORDER_MAX)
        return 0;
    if (!v2 && be64toh(header->incompatible) & DIRTY) /* lazy refcounts are outdated */
        return (uint64_t)lseek(fd, 0, SEEK_END);
    const size_t cluster = (size_t)1 << bits, bytes = cluster * be32toh(header->refcount_clusters);
    if (!bytes || bytes > TABLE_MAX)
        return 0;
    rf_autofree uint64_t *table = rf_alloc(bytes);
    rf_autofree char *block = rf_alloc(cluster);
    if (!read_at(fd, table, bytes, be64toh(header->refcount_offset)))
        return 0;
    for (size_t index = bytes / sizeof(*table); index--;) {
        if (table[index] && !read_at(fd, block, cluster, be64toh(table[index])))
            return 0;
        for (size_t used = table[index] ? cluster : 0; used; used--)
            if (block[used - 1])
                return howmany((index * cluster + used) * CHAR_BIT, (size_t)1 << order) * cluster;
    }
    return 0;
}

static bool read_header(int fd, struct header *header)
{
    return read_at(fd, header, sizeof(*header), 0) && memcmp(header->magic, "QFI\xfb", sizeof(header->magic)) == 0;
}

bool rf_image_is_qcow2(const char *path)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct header header;
    return read_header(fd, &header);
}

int rf_image_size(const char *path, struct rf_image_size *ret_size, rf_error **err)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct header header;
    struct stat status;
    if (fd < 0 || fstat(fd, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    if (S_ISBLK(status.st_mode)) /* QEMU writes past the page cache */
        posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    if (!read_header(fd, &header))
        return rf_fail(err, RF_FAILED, "%s is not a qcow2 image", path);
    const uint64_t capacity = be64toh(header.size);
    const uint64_t length = S_ISBLK(status.st_mode) ? find_end(fd, &header) : (uint64_t)status.st_size;
    *ret_size = (struct rf_image_size){capacity, length, header.snapshots ? length + capacity : MAX(length, capacity)};
    return length ? 0 : rf_fail(err, RF_FAILED, "cannot read the refcounts of %s", path);
}

int rf_image_length(const char *path, uint64_t *ret_length, rf_error **err)
{
    struct stat status;
    struct rf_image_size size = {0};
    if (stat(path, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    if (S_ISBLK(status.st_mode) && rf_image_size(path, &size, err) < 0)
        return -1;
    *ret_length = size.length ?: (uint64_t)status.st_size;
    return 0;
}

/* The first write allocates an L2 table, and QEMU enters that into the L1 table at once. */
bool rf_image_blank(const char *path)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct header header;
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* QEMU writes past the page cache */
    if (!read_header(fd, &header) || header.backing_offset || be32toh(header.l1_size) > TABLE_MAX / sizeof(uint64_t))
        return false;
    const uint32_t bits = be32toh(header.cluster_bits);
    if (bits < CLUSTER_BITS_MIN || bits > CLUSTER_BITS_MAX || be64toh(header.incompatible) & EXTENDED_L2)
        return false;
    /* The entries after the disk's are for a snapshot's memory. */
    const uint64_t entries = howmany(be64toh(header.size), (UINT64_C(1) << 2 * bits) / sizeof(uint64_t));
    const size_t bytes = MIN(entries, be32toh(header.l1_size)) * sizeof(uint64_t);
    rf_autofree char *table = rf_alloc(bytes + 1);
    return read_at(fd, table, bytes, be64toh(header.l1_offset)) && rf_all_zero(table, bytes);
}

json_t *rf_image_info(rf_runner *runner, const char *path, bool in_use, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_run_output(runner,
                      in_use ? RF_ARGV("qemu-img", "info", "--force-share", "--output=json", "-f", "qcow2", path)
                             : RF_ARGV("qemu-img", "info", "--output=json", "-f", "qcow2", path),
                      &text, err) < 0)
        return NULL;
    json_t *info = json_loads(text, 0, NULL);
    if (!info)
        rf_fail(err, RF_FAILED, "qemu-img info %s: the output is not JSON", path);
    return info;
}
