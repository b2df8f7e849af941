/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/disk_view.h"

#include "base/core/memory.h"
#include "postinstall/backup/fuse.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

enum { DISK = RF_FUSE_ROOT + 1 };

struct rf_disk_view {
    char *snapshot;
    rf_manifest *manifest;
    size_t disk;
    rf_fuse *fuse;
    _Atomic size_t unreadable; /* a segment's index plus one */
    char bytes[RF_FUSE_READ];
};

static struct rf_fuse_file describe(void *data, uint64_t inode)
{
    const rf_disk_view *view = data;
    return (struct rf_fuse_file){.directory = inode != DISK,
                                 .size = inode == DISK ? view->manifest->disks[view->disk] : 0};
}

static uint64_t look_up(void *data, uint64_t directory, const char *name)
{
    (void)data;
    (void)directory;
    return strcmp(name, RF_DISK_VIEW_NAME) == 0 ? DISK : 0;
}

static uint64_t next(void *data, uint64_t directory, uint64_t *cursor, char ret_name[RF_FUSE_NAME])
{
    (void)data;
    (void)directory;
    snprintf(ret_name, RF_FUSE_NAME, RF_DISK_VIEW_NAME);
    return (*cursor)++ ? 0 : DISK;
}

static bool read_part(const rf_disk_view *view, size_t index, uint64_t offset, char *bytes, size_t size)
{
    if (!view->manifest->changed[index]) {
        memset(bytes, 0, size);
        return true;
    }
    rf_autofree char *name = rf_segment_path(index), *path = rf_format("%s/%s", view->snapshot, name);
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && TEMP_FAILURE_RETRY(pread(fd, bytes, size, (off_t)offset)) == (ssize_t)size;
}

static const void *read_disk(void *data, uint64_t inode, uint64_t offset, size_t size)
{
    rf_disk_view *view = data;
    (void)inode;
    offset += rf_manifest_first(view->manifest, view->disk) * RF_SEGMENT_BYTES;
    for (size_t done = 0; done < size;) {
        const size_t index = (offset + done) / RF_SEGMENT_BYTES, within = (offset + done) % RF_SEGMENT_BYTES;
        const size_t part = size - done < RF_SEGMENT_BYTES - within ? size - done : RF_SEGMENT_BYTES - within;
        if (!read_part(view, index, within, view->bytes + done, part)) {
            view->unreadable = index + 1;
            return NULL;
        }
        done += part;
    }
    return view->bytes;
}

rf_disk_view *rf_disk_view_mount(const char *path, const char *snapshot, size_t disk, rf_error **err)
{
    static const struct rf_fuse_ops ops = {describe, look_up, next, read_disk};
    rf_autofree char *manifest = rf_format("%s/" RF_MANIFEST_NAME, snapshot);
    rf_disk_view *view = rf_alloc(sizeof(*view));
    view->snapshot = rf_strdup(snapshot);
    view->manifest = rf_manifest_load(manifest, err);
    view->disk = disk;
    if (view->manifest && disk >= view->manifest->disks_count)
        rf_fail(err, RF_FAILED, "the backup has no disk %zu", disk + 1);
    else if (view->manifest)
        view->fuse = rf_fuse_mount(path, &ops, view, err);
    if (view->fuse)
        return view;
    rf_disk_view_free(view);
    return NULL;
}

void rf_disk_view_free(rf_disk_view *view)
{
    if (!view)
        return;
    rf_fuse_free(view->fuse);
    rf_manifest_free(view->manifest);
    free(view->snapshot);
    free(view);
}

int rf_disk_view_check(const rf_disk_view *view, rf_error **err)
{
    if (!view->unreadable)
        return 0;
    rf_autofree char *name = rf_segment_path(view->unreadable - 1);
    return rf_fail(err, RF_FAILED,
                   "cannot read %s of the backup: the repository is damaged or unreachable; check it with 'richtfest "
                   "backup check'",
                   name);
}
