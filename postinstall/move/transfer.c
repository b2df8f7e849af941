/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/transfer.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/disk_stream.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/storage/image.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

enum { CHUNK = 1 << 20, END_MS = 10 * 60 * 1000 };

struct extent {
    uint64_t offset, length;
};

struct image {
    const char *path;
    int disk;
    FILE *stream;
};

struct sender {
    struct rf_move *move;
    char *buffer;
    uint64_t sent, total; /* without holes */
    struct rf_pacer pacer;
};

static int send_extent(const struct sender *sender, const struct image *image, off_t offset, size_t length,
                       rf_error **err)
{
    const struct extent extent = {htole64((uint64_t)offset), htole64(length)};
    if (fwrite(&extent, sizeof(extent), 1, image->stream) != 1 ||
        fwrite(sender->buffer, 1, length, image->stream) != length || fflush(image->stream) != 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot send %s", image->path);
    return 0;
}

static int proceed(void *move, rf_error **err)
{
    return rf_move_proceed(move, err);
}

static int pace(struct sender *sender, size_t bytes, rf_error **err)
{
    sender->sent += bytes;
    if (sender->total < sender->sent)
        sender->total = sender->sent;
    rf_step_progress(sender->move->env, sender->sent, sender->total, "bytes");
    return rf_pacer_wait(&sender->pacer, bytes, sender->move->request->bandwidth, err);
}

static int send_file(struct sender *sender, const struct image *image, off_t size, rf_error **err)
{
    for (off_t offset = 0, end = 0; offset < size;) {
        if (offset == end && (end = rf_image_next_data(image->disk, &offset, size)) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", image->path);
        if (offset == end)
            break;
        const ssize_t got =
            pread(image->disk, sender->buffer, end - offset < CHUNK ? (size_t)(end - offset) : CHUNK, offset);
        if (got <= 0)
            return rf_fail_errno(err, RF_FAILED, got < 0 ? errno : ENODATA, "cannot read %s", image->path);
        const bool empty = rf_all_zero(sender->buffer, (size_t)got); /* a volume shows no holes */
        if ((!empty && send_extent(sender, image, offset, (size_t)got, err) < 0) || pace(sender, (size_t)got, err) < 0)
            return -1;
        offset += got;
    }
    return send_extent(sender, image, size, 0, err);
}

static FILE *open_stream(const struct rf_move *move, size_t index, struct rf_child *ret_ssh, rf_error **err)
{
    rf_autofree char *number = index ? rf_format("%zu", index) : NULL;
    const char *const *words = RF_ARGV("move-receive", move->name, rf_move_text(move, "id"), number);
    if (rf_disk_stream_open(rf_move_text(move, "to"), words, false, ret_ssh, err) < 0)
        return NULL;
    FILE *stream = fdopen(ret_ssh->in, "w");
    if (stream)
        ret_ssh->in = -1;
    else
        rf_fail_errno(err, RF_FAILED, errno, "cannot write to ssh");
    return stream;
}

static int send_disk(struct sender *sender, size_t index, rf_error **err)
{
    struct rf_move *move = sender->move;
    uint64_t length;
    rf_autochild struct rf_child ssh = {0};
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *path = rf_move_disk(move, index);
    rf_autofd int disk = open(path, O_RDONLY | O_CLOEXEC);
    if (disk < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    FILE *stream = rf_image_length(path, &length, err) < 0 ? NULL : open_stream(move, index, &ssh, err);
    if (!stream)
        return -1;
    const struct image image = {path, disk, stream};
    send_file(sender, &image, (off_t)length, &error);
    const bool local = error && !ferror(stream);
    fclose(stream);
    const bool succeeded = rf_child_wait(&ssh, END_MS) && ssh.status == 0;
    if (rf_move_proceed(move, err) < 0)
        return -1;
    if (!local)
        return error || !succeeded ? rf_disk_stream_fail(rf_move_text(move, "to"), &ssh, err) : 0;
    if (err)
        *err = RF_STEAL(error);
    return -1;
}

int rf_transfer_send(struct rf_move *move, rf_error **err)
{
    const size_t count = rf_move_disk_count(move->journal);
    rf_autofree char *buffer = rf_alloc(CHUNK);
    struct sender sender = {.move = move, .buffer = buffer, .pacer = {.proceed = proceed, .data = move}};
    for (size_t i = 0; i < count; i++) {
        rf_autofree char *path = rf_move_disk(move, i);
        if (rf_image_lock(&move->images, path, err) < 0)
            return -1;
        sender.total += rf_pool_taken_by(path);
    }
    for (size_t i = 0; i < count; i++)
        if (send_disk(&sender, i, err) < 0)
            return -1;
    return 0;
}

static int write_at(int fd, const char *data, size_t length, off_t offset)
{
    for (size_t done = 0; done < length;) {
        const ssize_t wrote = pwrite(fd, data + done, length - done, offset + (off_t)done);
        if (wrote < 0)
            return -1;
        done += (size_t)wrote;
    }
    return 0;
}

int rf_transfer_receive(struct rf_move *move, const char *id, size_t index, FILE *stream, rf_error **err)
{
    if (!move->journal || strcmp(id, rf_move_text(move, "id")) != 0 || rf_move_flag(move, "arrived") ||
        index >= rf_move_disk_count(move->journal))
        return rf_fail(err, RF_FAILED, "this move of %s is not prepared", move->name);
    rf_autofree char *path = rf_move_disk(move, index), *buffer = rf_alloc(CHUNK);
    rf_autofd int disk = open(path, O_WRONLY | O_CLOEXEC);
    if (disk < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    rf_lock_release(&move->lock); /* a source that has given up must not wait for a dead connection */
    for (struct extent extent; fread(&extent, sizeof(extent), 1, stream) == 1;) {
        const uint64_t length = le64toh(extent.length);
        const off_t offset = (off_t)le64toh(extent.offset);
        if (length > CHUNK || fread(buffer, 1, length, stream) != length)
            break;
        if ((length ? write_at(disk, buffer, length, offset) : rf_image_set_length(disk, (uint64_t)offset)) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", path);
        if (!length)
            return 0;
    }
    return rf_fail(err, RF_FAILED, "the copy of %s ended early", move->name);
}
