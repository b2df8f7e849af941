/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/image_writer.h"

#include "base/core/memory.h"
#include "postinstall/backup/manifest.h"
#include "postinstall/restore/qcow2.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

enum { BUFFERS = 8, HUGE_PAGE = 2 << 20 };

struct extents {
    struct rf_qcow2_extent *items;
    size_t count;
};

/* Belongs to its thread while that runs. */
struct commit {
    bool running;
    pthread_t thread;
    struct extents extents;
    struct rf_checkpoint checkpoint;
    rf_error *error;
};

struct rf_image_writer {
    char *path;
    int fd;
    rf_qcow2 *image;
    aio_context_t context;
    char *buffers[BUFFERS];
    struct iocb writes[BUFFERS]; /* aio_nbytes is 0 while the buffer is unused */
    size_t current;
    struct extents written; /* since the last checkpoint */
    struct commit commit;
};

static int fail(const rf_image_writer *writer, int number, rf_error **err)
{
    return rf_fail_errno(err, RF_FAILED, number, "cannot write %s", writer->path);
}

char *rf_segment_buffer_new(void)
{
    char *buffer = aligned_alloc(HUGE_PAGE, RF_SEGMENT_BYTES);
    if (!buffer)
        abort();                                      /* out of memory, as in base/core/memory.h */
    madvise(buffer, RF_SEGMENT_BYTES, MADV_HUGEPAGE); /* only saves time */
    return buffer;
}

static int prepare(rf_image_writer *writer, uint64_t bytes, rf_error **err)
{
    writer->fd = open(writer->path, O_RDWR | O_CLOEXEC);
    if (writer->fd < 0 || syscall(SYS_io_setup, BUFFERS, &writer->context) < 0)
        return fail(writer, errno, err);
    fcntl(writer->fd, F_SETFL, O_DIRECT); /* only saves time, and not every file system offers it */
    writer->image = rf_qcow2_open(writer->fd, bytes, err);
    return writer->image ? 0 : rf_wrap(err, "cannot write %s", writer->path);
}

rf_image_writer *rf_image_writer_open(const char *path, uint64_t bytes, rf_error **err)
{
    rf_autoimagewriter rf_image_writer *writer = rf_alloc(sizeof(*writer));
    writer->path = rf_strdup(path);
    return prepare(writer, bytes, err) < 0 ? NULL : RF_STEAL(writer);
}

static void *commit_in_thread(void *data)
{
    rf_image_writer *writer = data;
    struct commit *commit = &writer->commit;
    if (rf_qcow2_commit(writer->image, commit->extents.items, commit->extents.count, &commit->error) < 0)
        rf_wrap(&commit->error, "cannot write %s", writer->path);
    else
        commit->checkpoint.reached(commit->checkpoint.data, commit->checkpoint.position, &commit->error);
    return NULL;
}

static int await_commit(struct commit *commit, rf_error **err)
{
    if (commit->running)
        pthread_join(commit->thread, NULL);
    rf_autoerror rf_error *error = commit->error;
    rf_autofree char *text = rf_error_text(error);
    free(commit->extents.items);
    *commit = (struct commit){0};
    return error ? rf_fail(err, rf_error_code(error), "%s", text) : 0;
}

void rf_image_writer_free(rf_image_writer *writer)
{
    if (!writer)
        return;
    await_commit(&writer->commit, NULL);
    if (writer->context)
        syscall(SYS_io_destroy, writer->context); /* waits for the writes, which use the buffers */
    rf_qcow2_free(writer->image);
    if (writer->fd >= 0)
        close(writer->fd);
    free(writer->written.items);
    for (size_t i = 0; i < BUFFERS; i++)
        free(writer->buffers[i]);
    free(writer->path);
    free(writer);
}

static int await_write(rf_image_writer *writer, size_t index, rf_error **err)
{
    while (writer->writes[index].aio_nbytes) {
        struct io_event event;
        if (TEMP_FAILURE_RETRY(syscall(SYS_io_getevents, writer->context, 1L, 1L, &event, NULL)) != 1)
            return fail(writer, errno, err);
        struct iocb *done = &writer->writes[event.data];
        if (event.res != (int64_t)done->aio_nbytes)
            return fail(writer, event.res < 0 ? (int)-event.res : ENOSPC, err);
        done->aio_nbytes = 0;
    }
    return 0;
}

/* Moves the clusters with data to the buffer's start and adds extents for them, with offsets in the buffer as their
 * file offsets. Returns their size. */
static size_t pack(rf_image_writer *writer, char *buffer, size_t size, uint64_t offset)
{
    const size_t cluster = rf_qcow2_cluster_size(writer->image);
    struct rf_qcow2_extent *run = NULL;
    size_t packed = 0;
    memset(buffer + size, 0, (cluster - size % cluster) % cluster);
    for (size_t at = 0; at < size; at += cluster) {
        if (rf_all_zero(buffer + at, cluster)) {
            run = NULL;
            continue;
        }
        if (!run) {
            run = rf_array_add(&writer->written.items, &writer->written.count, sizeof(*run));
            *run = (struct rf_qcow2_extent){.disk_offset = offset + at, .file_offset = packed};
        }
        if (packed < at)
            memcpy(buffer + packed, buffer + at, cluster);
        run->size += cluster;
        packed += cluster;
    }
    return packed;
}

int rf_image_writer_write(rf_image_writer *writer, char **buffer, size_t size, uint64_t offset, rf_error **err)
{
    char *bytes = *buffer;
    const size_t first = writer->written.count, packed = pack(writer, bytes, size, offset);
    if (!packed)
        return 0;
    writer->current = (writer->current + 1) % BUFFERS;
    if (await_write(writer, writer->current, err) < 0)
        return -1;
    *buffer = writer->buffers[writer->current];
    writer->buffers[writer->current] = bytes;
    const uint64_t start = rf_qcow2_allocate(writer->image, packed);
    for (size_t i = first; i < writer->written.count; i++)
        writer->written.items[i].file_offset += start;
    struct iocb *request = &writer->writes[writer->current];
    *request = (struct iocb){.aio_data = writer->current,
                             .aio_lio_opcode = IOCB_CMD_PWRITE,
                             .aio_fildes = (uint32_t)writer->fd,
                             .aio_buf = (uintptr_t)bytes,
                             .aio_nbytes = packed,
                             .aio_offset = (int64_t)start};
    return syscall(SYS_io_submit, writer->context, 1L, &request) == 1 ? 0 : fail(writer, errno, err);
}

int rf_image_writer_checkpoint(rf_image_writer *writer, struct rf_checkpoint checkpoint, rf_error **err)
{
    struct commit *commit = &writer->commit;
    if (await_commit(commit, err) < 0)
        return -1;
    for (size_t i = 0; i < BUFFERS; i++) /* a flush covers only completed writes */
        if (await_write(writer, i, err) < 0)
            return -1;
    *commit = (struct commit){.extents = writer->written, .checkpoint = checkpoint};
    writer->written = (struct extents){0};
    const int failure = pthread_create(&commit->thread, NULL, commit_in_thread, writer);
    commit->running = !failure;
    return failure ? fail(writer, failure, err) : 0;
}

int rf_image_writer_finish(rf_image_writer *writer, struct rf_checkpoint checkpoint, rf_error **err)
{
    if (rf_image_writer_checkpoint(writer, checkpoint, err) < 0 || await_commit(&writer->commit, err) < 0)
        return -1;
    return rf_qcow2_trim(writer->image, err) < 0 ? rf_wrap(err, "cannot write %s", writer->path) : 0;
}
