/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/vma.h"

#include "base/core/memory.h"
#include "base/core/units.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>

enum { BLOCK = 4096, BLOCKS = RF_VMA_CLUSTER / BLOCK, EXTENT_CLUSTERS = 59, ID_BYTES = 16, HEADER_MAX = 32 << 20 };

/* Of all streams together. It takes 128 MiB to remember which clusters have occurred. */
#define SIZE_MAX_TOTAL (64 * RF_TIB)

/* All numbers are big-endian. Names and files are offsets in the blob area, where 0 means none. */
struct header {
    char magic[4];
    uint32_t version;
    unsigned char uuid[ID_BYTES];
    uint64_t created;
    unsigned char md5[ID_BYTES];
    uint32_t blobs, blobs_size, size;
    char reserved[1984];
    uint32_t file_names[RF_VMA_SLOTS], files[RF_VMA_SLOTS], padding;
    struct {
        uint32_t name, padding;
        uint64_t size, reserved[2];
    } streams[RF_VMA_SLOTS];
};

struct entry {
    uint16_t stored; /* a bit for each block that follows; the others are zeroes */
    uint8_t reserved, stream;
    uint32_t cluster;
};

struct extent {
    char magic[4];
    uint16_t reserved, blocks;
    unsigned char uuid[ID_BYTES], md5[ID_BYTES];
    struct entry entries[EXTENT_CLUSTERS];
};

static_assert(sizeof(struct header) == 12288 && sizeof(struct extent) == 512, "the format's sizes");

struct rf_vma {
    int fd;
    struct header *header; /* followed by the blobs */
    struct rf_vma_stream streams[RF_VMA_SLOTS];
    unsigned char *seen[RF_VMA_SLOTS]; /* a bit for each cluster */
    uint64_t missing;                  /* clusters */
    char *buffer;                      /* for one extent's clusters */
};

static int damaged(const char *evidence, rf_error **err)
{
    return rf_fail(err, RF_FAILED, "the backup is damaged (%s); copy it again, or use another one", evidence);
}

static int truncated(rf_error **err)
{
    return rf_fail(err, RF_FAILED, "the backup is truncated; copy it again, or use another one");
}

/* Returns 0 at the end of the input if `may_end`, and otherwise 1. */
static int read_all(int fd, void *buffer, size_t size, bool may_end, rf_error **err)
{
    for (size_t done = 0; done < size;) {
        const ssize_t got = TEMP_FAILURE_RETRY(read(fd, (char *)buffer + done, size - done));
        if (got < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot read the backup");
        if (!got)
            return may_end && !done ? 0 : truncated(err);
        done += (size_t)got;
    }
    return 1;
}

/* The checksum is computed with its own field, `md5`, zeroed. */
static bool checksum_matches(const void *bytes, size_t size, unsigned char *md5)
{
    unsigned char stated[ID_BYTES], actual[EVP_MAX_MD_SIZE];
    memcpy(stated, md5, ID_BYTES);
    memset(md5, 0, ID_BYTES);
    return EVP_Digest(bytes, size, actual, NULL, EVP_md5(), NULL) && memcmp(stated, actual, ID_BYTES) == 0;
}

/* A blob begins with its size, in two little-endian bytes. NULL if it is not within the area. */
static const char *blob(const struct header *header, uint32_t pointer, size_t *ret_size)
{
    const size_t offset = be32toh(pointer), area = be32toh(header->blobs_size);
    if (!offset || offset + 2 > area)
        return NULL;
    const unsigned char *start = (const unsigned char *)header + be32toh(header->blobs) + offset;
    *ret_size = start[0] | start[1] << 8;
    return offset + 2 + *ret_size <= area ? (const char *)start + 2 : NULL;
}

static const char *blob_name(const struct header *header, uint32_t pointer)
{
    size_t size = 0;
    const char *name = blob(header, pointer, &size);
    return name && size > 1 && strnlen(name, size) == size - 1 ? name : NULL;
}

static int read_header(rf_vma *vma, rf_error **err)
{
    struct header fixed;
    if (read_all(vma->fd, &fixed, sizeof(fixed), false, err) < 0)
        return -1;
    const size_t size = be32toh(fixed.size), blobs = be32toh(fixed.blobs);
    if (memcmp(fixed.magic, RF_VMA_MAGIC, sizeof(fixed.magic)) != 0 || be32toh(fixed.version) != 1)
        return rf_fail(err, RF_FAILED, "the file is not a VMA archive of version 1");
    if (size > HEADER_MAX || blobs < sizeof(fixed) || blobs + be32toh(fixed.blobs_size) > size)
        return damaged("its header has impossible sizes", err);
    vma->header = memcpy(rf_alloc(size), &fixed, sizeof(fixed));
    if (read_all(vma->fd, vma->header + 1, size - sizeof(fixed), false, err) < 0)
        return -1;
    return checksum_matches(vma->header, size, vma->header->md5) ? 0 : damaged("its header's checksum is wrong", err);
}

static uint64_t clusters_of(const struct rf_vma_stream *stream)
{
    return (stream->size + RF_VMA_CLUSTER - 1) / RF_VMA_CLUSTER;
}

static int list_streams(rf_vma *vma, rf_error **err)
{
    uint64_t total = 0;
    for (size_t id = 1; id < RF_VMA_SLOTS; id++) {
        struct rf_vma_stream *stream = &vma->streams[id];
        if (!vma->header->streams[id].name)
            continue;
        stream->name = blob_name(vma->header, vma->header->streams[id].name);
        stream->size = be64toh(vma->header->streams[id].size);
        if (!stream->name)
            return damaged("a disk has no name", err);
        for (size_t earlier = 1; earlier < id; earlier++)
            if (strcmp(vma->streams[earlier].name ?: "", stream->name) == 0)
                return damaged("two disks have the same name", err);
        if (stream->size > SIZE_MAX_TOTAL - total)
            return rf_fail(err, RF_FAILED, "the backup's disks are larger than 64 TiB; import them as images");
        total += stream->size;
        vma->missing += clusters_of(stream);
    }
    return 0;
}

rf_vma *rf_vma_open(int fd, rf_error **err)
{
    rf_autovma rf_vma *vma = rf_alloc(sizeof(*vma));
    vma->fd = fd;
    return read_header(vma, err) < 0 || list_streams(vma, err) < 0 ? NULL : RF_STEAL(vma);
}

void rf_vma_free(rf_vma *vma)
{
    if (!vma)
        return;
    for (size_t id = 0; id < RF_VMA_SLOTS; id++)
        free(vma->seen[id]);
    free(vma->buffer);
    free(vma->header);
    free(vma);
}

const struct rf_vma_stream *rf_vma_streams(const rf_vma *vma)
{
    return vma->streams;
}

char *rf_vma_file(const rf_vma *vma, const char *name)
{
    for (size_t i = 0; i < RF_VMA_SLOTS; i++) {
        size_t size = 0;
        const char *text = blob(vma->header, vma->header->files[i], &size);
        if (text && strcmp(blob_name(vma->header, vma->header->file_names[i]) ?: "", name) == 0)
            return rf_format("%.*s", (int)size, text);
    }
    return NULL;
}

static int mark_seen(rf_vma *vma, const struct entry *entry, rf_error **err)
{
    const uint32_t cluster = be32toh(entry->cluster);
    const uint64_t count = clusters_of(&vma->streams[entry->stream]);
    if (cluster >= count)
        return damaged("it has data outside its disks", err);
    if (!vma->seen[entry->stream])
        vma->seen[entry->stream] = rf_alloc(count / 8 + 1);
    unsigned char *byte = &vma->seen[entry->stream][cluster / 8];
    if (*byte & 1 << cluster % 8)
        return damaged("a part of a disk occurs twice", err);
    *byte |= 1 << cluster % 8;
    vma->missing--;
    return 0;
}

static int check_extent(rf_vma *vma, struct extent *extent, rf_error **err)
{
    unsigned blocks = 0;
    if (memcmp(extent->magic, "VMAE", sizeof(extent->magic)) != 0 ||
        !checksum_matches(extent, sizeof(*extent), extent->md5))
        return damaged("an extent's checksum is wrong", err);
    if (memcmp(extent->uuid, vma->header->uuid, ID_BYTES) != 0)
        return damaged("it has parts of another backup", err);
    for (const struct entry *entry = extent->entries; entry < extent->entries + EXTENT_CLUSTERS; entry++) {
        if (entry->stream && mark_seen(vma, entry, err) < 0)
            return -1;
        blocks += entry->stream ? (unsigned)__builtin_popcount(entry->stored) : 0;
    }
    return blocks == be16toh(extent->blocks) ? 0 : damaged("an extent has the wrong size", err);
}

/* Reads the stored blocks to the cluster's start, and spreads them from the last one. */
static int read_cluster(const rf_vma *vma, const struct entry *entry, char *cluster, rf_error **err)
{
    const unsigned stored = be16toh(entry->stored);
    size_t left = (size_t)__builtin_popcount(stored);
    if (read_all(vma->fd, cluster, left * BLOCK, false, err) < 0)
        return -1;
    for (size_t block = BLOCKS; block > left;) {
        block--;
        if (stored & 1U << block)
            memcpy(cluster + block * BLOCK, cluster + --left * BLOCK, BLOCK);
        else
            memset(cluster + block * BLOCK, 0, BLOCK);
    }
    const uint64_t rest = vma->streams[entry->stream].size - (uint64_t)be32toh(entry->cluster) * RF_VMA_CLUSTER;
    if (rest < RF_VMA_CLUSTER)
        memset(cluster + rest, 0, RF_VMA_CLUSTER - rest);
    return 0;
}

static int read_clusters(rf_vma *vma, const struct extent *extent, rf_vma_sink *sink, void *data, rf_error **err)
{
    struct rf_vma_run run = {.data = vma->buffer};
    for (const struct entry *entry = extent->entries; entry < extent->entries + EXTENT_CLUSTERS; entry++) {
        const uint64_t offset = (uint64_t)be32toh(entry->cluster) * RF_VMA_CLUSTER;
        if (!entry->stream || !entry->stored)
            continue;
        if (entry->stream != run.stream || offset != run.offset + run.size) {
            if (run.size && sink && sink(data, &run, err) < 0)
                return -1;
            run = (struct rf_vma_run){entry->stream, offset, 0, vma->buffer};
        }
        if (read_cluster(vma, entry, vma->buffer + run.size, err) < 0)
            return -1;
        run.size += RF_VMA_CLUSTER;
    }
    return run.size && sink ? sink(data, &run, err) : 0;
}

/* An archive that is cut between two extents has only valid checksums, so the clusters are counted. */
int rf_vma_read(rf_vma *vma, rf_vma_sink *sink, void *data, rf_error **err)
{
    vma->buffer = vma->buffer ?: rf_alloc((size_t)EXTENT_CLUSTERS * RF_VMA_CLUSTER);
    for (;;) {
        struct extent extent;
        const int more = read_all(vma->fd, &extent, sizeof(extent), true, err);
        if (more <= 0)
            return more == 0 && vma->missing ? truncated(err) : more;
        if (check_extent(vma, &extent, err) < 0 || read_clusters(vma, &extent, sink, data, err) < 0)
            return -1;
    }
}
