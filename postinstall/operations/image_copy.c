/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/image_copy.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

enum { PIECE = 1 << 20, WRITEBACK = 64 * PIECE };

struct position {
    off_t offset, end; /* of the data before the next hole */
    off_t flushed, length;
};

/* Returns the bytes read; 0 at the end of the image. Zeros are skipped, because a volume does not show its holes. */
static ssize_t copy_piece(int in, int out, struct position *at, char *buffer, size_t most)
{
    if (at->offset == at->end && (at->end = rf_image_next_data(in, &at->offset, at->length)) < 0)
        return -1;
    if (at->offset == at->end)
        return 0;
    errno = EIO; /* if the file has shrunk */
    ssize_t size = pread(in, buffer, MIN((size_t)(at->end - at->offset), most), at->offset);
    if (size > 0 && !rf_all_zero(buffer, (size_t)size))
        size = pwrite(out, buffer, (size_t)size, at->offset);
    if (size <= 0)
        return -1;
    at->offset += size;
    if (at->offset - at->flushed >= WRITEBACK) { /* so that dirty pages do not fill the memory */
        sync_file_range(out, at->flushed, at->offset - at->flushed, SYNC_FILE_RANGE_WRITE);
        at->flushed = at->offset;
    }
    return size;
}

int rf_image_copy_bytes(struct rf_step_env *env, const char *from, const char *to, uint64_t bandwidth,
                        bool (*cancelled)(void), rf_error **err)
{
    struct rf_image_size size;
    if (rf_image_size(from, &size, err) < 0 || rf_image_allocate(to, size.bound, size.length, err) < 0)
        return -1;
    rf_autofd int in = open(from, O_RDONLY | O_CLOEXEC);
    rf_autofd int out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const double began = rf_now();
    rf_autofree char *buffer = rf_alloc(PIECE);
    struct position at = {.length = (off_t)size.length};
    uint64_t copied = 0;
    ssize_t sent = out < 0 || rf_image_set_length(out, size.length) < 0 ? -1 : 1;
    while (sent > 0 && (sent = copy_piece(in, out, &at, buffer, bandwidth ? MIN(bandwidth, PIECE) : PIECE)) > 0) {
        copied += (uint64_t)sent;
        const double early = bandwidth ? (double)copied / (double)bandwidth - (rf_now() - began) : 0;
        if (early > 0)
            usleep((useconds_t)(early * 1e6));
        if (cancelled && cancelled())
            return rf_fail(err, RF_FAILED, "cancelled");
        rf_step_progress(env, (uint64_t)at.offset, size.length, "bytes");
    }
    if (sent < 0 || fsync(out) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot copy %s to %s", from, to);
    return 0;
}
