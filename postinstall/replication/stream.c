/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/stream.h"

#include "base/core/memory.h"

#include <endian.h>
#include <errno.h>
#include <openssl/evp.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

enum { WAIT_MS = 1000 };

struct header {
    uint8_t type, disk;
    uint16_t reserved;
    uint32_t length;
    uint64_t offset;
};

static const uint32_t limits[UINT8_MAX + 1] = {
    [RF_FRAME_BEGIN] = RF_DATA_BYTES,     [RF_FRAME_DATA] = RF_DATA_BYTES,      [RF_FRAME_ZERO] = RF_WINDOW_BYTES,
    [RF_FRAME_COMPARE] = RF_WINDOW_BYTES, [RF_FRAME_COMMIT] = RF_MESSAGE_BYTES, [RF_FRAME_OK] = RF_DATA_BYTES,
    [RF_FRAME_HASHES] = RF_HASHES_BYTES,  [RF_FRAME_ERROR] = RF_DATA_BYTES,
};

static int await(const struct rf_stream *stream, struct pollfd wanted, rf_error **err)
{
    while (poll(&wanted, 1, WAIT_MS) <= 0)
        if (stream->waiting && stream->waiting(stream->data, err) < 0)
            return -1;
    return 0;
}

/* `event` is POLLIN to read or POLLOUT to write. */
static int pump(struct rf_stream *stream, short event, void *bytes, size_t size, rf_error **err)
{
    const int fd = event == POLLIN ? stream->in : stream->out;
    for (char *at = bytes, *end = at + size; at < end;) {
        const ssize_t done = event == POLLIN ? read(fd, at, (size_t)(end - at)) : write(fd, at, (size_t)(end - at));
        if (done > 0) {
            at += done;
        } else if (done == 0 || (errno != EAGAIN && errno != EINTR)) {
            stream->broken = true;
            return rf_fail(err, RF_FAILED, "the connection ended before the transfer was complete");
        } else if (await(stream, (struct pollfd){.fd = fd, .events = event}, err) < 0) {
            return -1;
        }
    }
    return 0;
}

int rf_stream_send(struct rf_stream *stream, struct rf_frame frame, const void *payload, rf_error **err)
{
    struct header header = {(uint8_t)frame.type, (uint8_t)frame.disk, 0, htole32(frame.length), htole64(frame.offset)};
    if (pump(stream, POLLOUT, &header, sizeof(header), err) < 0 ||
        (payload && pump(stream, POLLOUT, (void *)payload, frame.length, err) < 0))
        return -1;
    stream->sent += sizeof(header) + (payload ? frame.length : 0);
    return 0;
}

int rf_stream_send_json(struct rf_stream *stream, enum rf_frame_type type, const json_t *message, rf_error **err)
{
    rf_autosecret char *text = json_dumps(message, JSON_COMPACT);
    if (!text || strlen(text) > limits[type])
        return rf_fail(err, RF_FAILED, "a message is invalid, or larger than %u MiB", limits[type] >> 20);
    return rf_stream_send(stream, (struct rf_frame){.type = type, .length = (uint32_t)strlen(text)}, text, err);
}

int rf_stream_next(struct rf_stream *stream, struct rf_frame *ret_frame, rf_error **err)
{
    struct header header;
    if (pump(stream, POLLIN, &header, sizeof(header), err) < 0)
        return -1;
    *ret_frame = (struct rf_frame){header.type, header.disk, le64toh(header.offset), le32toh(header.length)};
    if (!limits[header.type] || header.reserved)
        return rf_fail(err, RF_FAILED, "invalid stream: unknown frame type 0x%02x", header.type);
    if (!ret_frame->length || ret_frame->length > limits[header.type])
        return rf_fail(err, RF_FAILED, "invalid stream: frame '%c' has length %u", header.type, ret_frame->length);
    return 0;
}

int rf_stream_payload(struct rf_stream *stream, const struct rf_frame *frame, void *ret_bytes, rf_error **err)
{
    return pump(stream, POLLIN, ret_bytes, frame->length, err);
}

json_t *rf_stream_json(struct rf_stream *stream, const struct rf_frame *frame, rf_error **err)
{
    rf_autosecret char *text = rf_alloc((size_t)frame->length + 1);
    if (rf_stream_payload(stream, frame, text, err) < 0)
        return NULL;
    rf_autojson json_t *message = json_loadb(text, frame->length, JSON_REJECT_DUPLICATES, NULL);
    if (json_is_object(message))
        return RF_STEAL(message);
    rf_fail(err, RF_FAILED, "invalid stream: frame '%c' holds no JSON object", frame->type);
    return NULL;
}

size_t rf_hashes_size(uint64_t length)
{
    return howmany(length, RF_BLOCK_BYTES) * RF_HASH_BYTES;
}

static int hash_blocks(const char *bytes, size_t size, unsigned char *hashes, rf_error **err)
{
    for (size_t at = 0; at < size; at += RF_BLOCK_BYTES, hashes += RF_HASH_BYTES) {
        const size_t length = MIN(size - at, RF_BLOCK_BYTES);
        if (!rf_all_zero(bytes + at, length) && !EVP_Digest(bytes + at, length, hashes, NULL, EVP_sha256(), NULL))
            return rf_fail(err, RF_FAILED, "OpenSSL cannot compute SHA-256");
    }
    return 0;
}

int rf_hashes_compute(rf_nbd *nbd, struct rf_extent range, unsigned char *ret_hashes, rf_error **err)
{
    rf_autoextents struct rf_extents data = {0};
    memset(ret_hashes, 0, rf_hashes_size(range.end - range.offset));
    if (rf_nbd_extents(nbd, RF_EXTENT_DATA, range, &data, err) < 0)
        return -1;
    rf_autofree char *bytes = data.count ? rf_alloc(RF_DATA_BYTES) : NULL;
    for (const struct rf_extent *extent = data.items; extent < data.items + data.count; extent++) {
        const uint64_t end = MIN(roundup(extent->end, RF_BLOCK_BYTES), range.end);
        for (uint64_t at = extent->offset - extent->offset % RF_BLOCK_BYTES; at < end; at += RF_DATA_BYTES) {
            const size_t size = MIN(end - at, RF_DATA_BYTES);
            if (rf_nbd_read(nbd, bytes, size, at, err) < 0 ||
                hash_blocks(bytes, size, ret_hashes + rf_hashes_size(at - range.offset), err) < 0)
                return -1;
        }
    }
    return 0;
}
