/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/image_copy.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <unistd.h>

enum { PIECE = 8 << 20 };

/* Returns the bytes copied from *offset or from the next data after it; 0 at the end of the file. */
static ssize_t copy_piece(int in, int out, off_t *offset, off_t length, size_t most)
{
    const off_t end = rf_image_next_data(in, offset, length), start = *offset;
    if (end == start)
        return 0;
    if (end < 0 || lseek(out, start, SEEK_SET) < 0)
        return -1;
    const ssize_t sent = sendfile(out, in, offset, MIN((size_t)(end - start), most));
    if (sent == 0) /* the file has shrunk */
        errno = EIO;
    if (sent > 0) /* so that the copy does not fill the memory with dirty pages */
        sync_file_range(out, start, sent, SYNC_FILE_RANGE_WRITE);
    return sent ?: -1;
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
    off_t offset = 0;
    uint64_t copied = 0;
    ssize_t sent = out < 0 || rf_image_set_length(out, size.length) < 0 ? -1 : 1;
    while (sent > 0 &&
           (sent = copy_piece(in, out, &offset, (off_t)size.length, bandwidth ? MIN(bandwidth, PIECE) : PIECE)) > 0) {
        copied += (uint64_t)sent;
        const double early = bandwidth ? (double)copied / (double)bandwidth - (rf_now() - began) : 0;
        if (early > 0)
            usleep((useconds_t)(early * 1e6));
        if (cancelled && cancelled())
            return rf_fail(err, RF_FAILED, "cancelled");
        rf_step_progress(env, (uint64_t)offset, size.length, "bytes");
    }
    if (sent < 0 || fsync(out) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot copy %s to %s", from, to);
    return 0;
}
