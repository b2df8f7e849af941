/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/vzdump_unpack.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/restore/qcow2.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>

#define SPACE_STEP (128 * RF_MIB)
#define TABLE_SPAN (512 * RF_MIB) /* of the disk, that one L2 table maps */

/* A commit holds a table of 64 KiB for each span that it changes. */
enum { TABLES_MAX = 256, EXTENTS_MAX = 65536, SECTOR = 512 };

struct image {
    const char *path;
    int fd;
    rf_qcow2 *qcow2;
    struct rf_qcow2_extent *extents; /* written, but not committed */
    size_t count, tables;
    uint64_t granted; /* bytes that may be written before the pool is asked again */
    uint64_t left;    /* the most that can still come */
};

struct unpacking {
    const rf_node_model *model;
    struct image images[RF_GUEST_DISKS_MAX], *by_stream[RF_VMA_SLOTS];
    size_t count;
    uint64_t written;
};

static void unpacking_clear(struct unpacking *job)
{
    for (struct image *image = job->images; image < job->images + job->count; image++) {
        rf_qcow2_free(image->qcow2);
        rf_guard_fd(&image->fd);
        free(image->extents);
    }
}

static bool is_thick(const char *path)
{
    rf_autojson json_t *pool = rf_pool_at(path);
    return rf_image_on_volume(path) && rf_pool_ops_of(pool)->volumes->thick;
}

static int create_image(rf_runner *runner, struct image *image, uint64_t size, rf_error **err)
{
    if (rf_disk_create_empty(runner, image->path, roundup(size, SECTOR), err) < 0)
        return -1;
    image->left = roundup(size, RF_VMA_CLUSTER);
    image->granted = is_thick(image->path) ? image->left : 0;
    image->fd = open(image->path, O_RDWR | O_CLOEXEC);
    if (image->fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", image->path);
    image->qcow2 = rf_qcow2_open(image->fd, image->left, err);
    if (image->qcow2 && rf_qcow2_cluster_size(image->qcow2) != RF_VMA_CLUSTER)
        return rf_fail(err, RF_FAILED, "qemu-img has created %s with an unexpected cluster size", image->path);
    return image->qcow2 ? 0 : -1;
}

static int commit(struct image *image, rf_error **err)
{
    rf_autofree struct rf_qcow2_extent *extents = RF_STEAL(image->extents);
    const size_t count = image->count;
    image->count = image->tables = 0;
    return rf_qcow2_commit(image->qcow2, extents, count, err) < 0 ? rf_wrap(err, "cannot write %s", image->path) : 0;
}

static int require_space(struct unpacking *job, struct image *image, size_t size, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    struct rf_step_env env = {0};
    if (image->granted < size) {
        rf_autofree char *amount = rf_size_text(job->written);
        image->granted = MIN(SPACE_STEP, image->left);
        if (rf_pool_need(&env, job->model, image->path, image->granted, &share, err) < 0)
            return rf_wrap(err, "after %s of data", amount);
        if (isatty(STDERR_FILENO))
            fprintf(stderr, "\rimported %s ", amount);
    }
    image->granted -= size;
    image->left -= size;
    job->written += size;
    return 0;
}

static void note_extent(struct image *image, struct rf_qcow2_extent extent)
{
    struct rf_qcow2_extent *last = image->count ? &image->extents[image->count - 1] : NULL;
    const uint64_t end = last ? last->disk_offset + last->size : 0;
    image->tables += !last || (end - 1) / TABLE_SPAN != (extent.disk_offset + extent.size - 1) / TABLE_SPAN;
    if (last && end == extent.disk_offset && last->file_offset + last->size == extent.file_offset)
        last->size += extent.size;
    else
        *(struct rf_qcow2_extent *)rf_array_add(&image->extents, &image->count, sizeof(extent)) = extent;
}

static int write_run(void *data, const struct rf_vma_run *run, rf_error **err)
{
    struct unpacking *job = data;
    struct image *image = job->by_stream[run->stream];
    if (!image || require_space(job, image, run->size, err) < 0)
        return image ? -1 : 0;
    const uint64_t start = rf_qcow2_allocate(image->qcow2, run->size);
    const ssize_t done = TEMP_FAILURE_RETRY(pwrite(image->fd, run->data, run->size, (off_t)start));
    if (done != (ssize_t)run->size)
        return rf_fail_errno(err, RF_FAILED, done < 0 ? errno : ENOSPC, "cannot write %s", image->path);
    sync_file_range(image->fd, (off_t)start, (off_t)run->size, SYNC_FILE_RANGE_WRITE); /* shortens the last flush */
    note_extent(image, (struct rf_qcow2_extent){run->offset, start, run->size});
    return image->tables < TABLES_MAX && image->count < EXTENTS_MAX ? 0 : commit(image, err);
}

int rf_vzdump_unpack(rf_runner *runner, const rf_node_model *model, const struct rf_appliance *appliance,
                     char *const *paths, rf_error **err)
{
    RF_CLEANUP(unpacking_clear) struct unpacking job = {.model = model};
    for (size_t i = 0; i < appliance->count; i++) {
        struct image *image = job.by_stream[appliance->disks[i].stream] = &job.images[job.count++];
        *image = (struct image){.path = paths[i], .fd = -1};
        if (create_image(runner, image, appliance->disks[i].size, err) < 0)
            return -1;
    }
    const int result = rf_vzdump_read(appliance->backup, write_run, &job, err);
    if (isatty(STDERR_FILENO))
        fputc('\n', stderr);
    for (struct image *image = job.images; result == 0 && image < job.images + job.count; image++)
        if (commit(image, err) < 0 || rf_qcow2_trim(image->qcow2, err) < 0)
            return -1;
    return result;
}
