/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The frames that a source and its standby exchange. docs/reference/replication.md defines the format. */
#pragma once

#include "base/core/json.h"
#include "postinstall/backup/nbd.h"

#define RF_COPY_FORMAT 1 /* of the stream and of the stored copy */

enum {
    RF_BLOCK_BYTES = 64 << 10,  /* the unit of comparison */
    RF_DATA_BYTES = 1 << 20,    /* at most in one DATA frame */
    RF_WINDOW_BYTES = 32 << 20, /* at most in one COMPARE or ZERO frame */
    RF_HASH_BYTES = 32,
    RF_HASHES_BYTES = RF_WINDOW_BYTES / RF_BLOCK_BYTES * RF_HASH_BYTES,
    RF_MESSAGE_BYTES = 64 << 20, /* at most in a frame with JSON */
};

enum rf_frame_type {
    RF_FRAME_BEGIN = 'B',
    RF_FRAME_DATA = 'D',
    RF_FRAME_ZERO = 'Z',
    RF_FRAME_COMPARE = 'C',
    RF_FRAME_COMMIT = 'M',
    RF_FRAME_OK = 'K',
    RF_FRAME_HASHES = 'H',
    RF_FRAME_ERROR = 'E',
};

struct rf_frame {
    enum rf_frame_type type;
    unsigned disk;
    uint64_t offset;
    uint32_t length; /* of the payload; for ZERO and COMPARE, which have none, of the range */
};

/* Set `in` and `out`, and `waiting` if they do not block. */
struct rf_stream {
    int in, out;
    int (*waiting)(void *data, rf_error **err); /* called each second without progress; a failure ends the wait */
    void *data;
    uint64_t sent; /* bytes, with the headers */
    bool broken;   /* the other side has gone */
};

/* Writes a frame. `payload` has frame.length bytes, or is NULL for a type without one. */
int rf_stream_send(struct rf_stream *stream, struct rf_frame frame, const void *payload, rf_error **err);
int rf_stream_send_json(struct rf_stream *stream, enum rf_frame_type type, const json_t *message, rf_error **err);

/* Reads a header, and refuses an unknown type or a length beyond that type's limit. */
int rf_stream_next(struct rf_stream *stream, struct rf_frame *ret_frame, rf_error **err);

/* Read that frame's payload: into frame->length bytes, or as a JSON object that the caller owns. */
int rf_stream_payload(struct rf_stream *stream, const struct rf_frame *frame, void *ret_bytes, rf_error **err);
json_t *rf_stream_json(struct rf_stream *stream, const struct rf_frame *frame, rf_error **err);

/* The size of the HASHES payload for a range of `length` bytes. */
size_t rf_hashes_size(uint64_t length);

/* Writes that payload for `range`, which starts at a block and is at most a window long. Holes are not read. */
int rf_hashes_compute(rf_nbd *nbd, struct rf_extent range, unsigned char *ret_hashes, rf_error **err);
