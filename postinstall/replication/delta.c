/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/delta.h"

#include "base/core/memory.h"

#include <string.h>
#include <sys/param.h>

struct disk {
    struct rf_delta *delta;
    rf_nbd *nbd;
    unsigned index;
    char *buffer; /* RF_DATA_BYTES */
};

/* `payload` is NULL except for DATA. */
static int send_frame(const struct disk *disk, enum rf_frame_type type, struct rf_extent range, const void *payload,
                      rf_error **err)
{
    const struct rf_frame frame = {type, disk->index, range.offset, (uint32_t)(range.end - range.offset)};
    return rf_link_send(disk->delta->link, frame, payload, err);
}

/* Blocks of zeroes travel as ranges, and become holes. */
static int send_buffer(const struct disk *disk, uint64_t offset, size_t size, rf_error **err)
{
    for (size_t start = 0, end; start < size; start = end) {
        const bool zero = rf_all_zero(disk->buffer + start, MIN(size - start, RF_BLOCK_BYTES));
        end = MIN(start + RF_BLOCK_BYTES, size);
        while (end < size && rf_all_zero(disk->buffer + end, MIN(size - end, RF_BLOCK_BYTES)) == zero)
            end = MIN(end + RF_BLOCK_BYTES, size);
        if (send_frame(disk, zero ? RF_FRAME_ZERO : RF_FRAME_DATA, (struct rf_extent){offset + start, offset + end},
                       zero ? NULL : disk->buffer + start, err) < 0)
            return -1;
    }
    return 0;
}

static int send_range(const struct disk *disk, struct rf_extent range, rf_error **err)
{
    for (uint64_t at = range.offset; at < range.end; at += RF_DATA_BYTES) {
        const size_t size = MIN(range.end - at, RF_DATA_BYTES);
        if (rf_nbd_read(disk->nbd, disk->buffer, size, at, err) < 0 || send_buffer(disk, at, size, err) < 0)
            return -1;
    }
    return 0;
}

static int send_differences(const struct disk *disk, struct rf_extent window, rf_error **err)
{
    unsigned char own[RF_HASHES_BYTES], theirs[RF_HASHES_BYTES];
    const size_t size = rf_hashes_size(window.end - window.offset);
    if (send_frame(disk, RF_FRAME_COMPARE, window, NULL, err) < 0 || /* first, so that both nodes read at once */
        rf_hashes_compute(disk->nbd, window, own, err) < 0 ||
        rf_link_await_hashes(disk->delta->link, theirs, size, err) < 0)
        return -1;
    for (size_t first = 0, next; first < size; first = next + RF_HASH_BYTES) {
        next = first;
        while (next < size && memcmp(own + next, theirs + next, RF_HASH_BYTES) != 0)
            next += RF_HASH_BYTES;
        const struct rf_extent run = {window.offset + first / RF_HASH_BYTES * RF_BLOCK_BYTES,
                                      MIN(window.offset + next / RF_HASH_BYTES * RF_BLOCK_BYTES, window.end)};
        if (send_range(disk, run, err) < 0)
            return -1;
    }
    return 0;
}

typedef int window_sender(const struct disk *disk, struct rf_extent window, rf_error **err);

/* A window without data, as after a discard, is not read. For a small one, asking would cost more than reading. */
static int send_window(const struct disk *disk, struct rf_extent window, window_sender *sender, rf_error **err)
{
    rf_autoextents struct rf_extents data = {0};
    if (window.end - window.offset <= RF_DATA_BYTES)
        return sender(disk, window, err);
    if (rf_nbd_extents(disk->nbd, RF_EXTENT_DATA, window, &data, err) < 0)
        return -1;
    return data.count ? sender(disk, window, err) : send_frame(disk, RF_FRAME_ZERO, window, NULL, err);
}

static int send_all(struct disk disk, const struct rf_extent *extents, size_t count, window_sender *sender,
                    rf_error **err)
{
    rf_autofree char *buffer = rf_alloc(RF_DATA_BYTES);
    disk.buffer = buffer;
    for (size_t i = 0; i < count; i++)
        for (uint64_t at = extents[i].offset; at < extents[i].end; at += RF_WINDOW_BYTES) {
            const struct rf_extent window = {at, MIN(at + RF_WINDOW_BYTES, extents[i].end)};
            if (send_window(&disk, window, sender, err) < 0)
                return -1;
            disk.delta->done += window.end - window.offset;
            rf_step_progress(disk.delta->env, disk.delta->done, disk.delta->total, "bytes");
        }
    return 0;
}

int rf_delta_send_extents(struct rf_delta *delta, rf_nbd *nbd, unsigned index, const struct rf_extents *extents,
                          rf_error **err)
{
    return send_all((struct disk){delta, nbd, index, NULL}, extents->items, extents->count, send_range, err);
}

int rf_delta_send_differences(struct rf_delta *delta, rf_nbd *nbd, unsigned index, rf_error **err)
{
    const struct rf_extent whole = {0, rf_nbd_size(nbd)};
    return send_all((struct disk){delta, nbd, index, NULL}, &whole, 1, send_differences, err);
}
