/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/disk_view.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/fuse.h"

#include <stdatomic.h>
#include <string.h>

enum { DISK = RF_FUSE_ROOT + 1, RETRY_MICROSECONDS = 300000 };

struct rf_disk_view {
    struct rf_disk_source source;
    rf_fuse *fuse;
    _Atomic size_t unreadable; /* a segment's index plus one */
};

static struct rf_fuse_file describe(void *data, uint64_t inode)
{
    const rf_disk_view *view = data;
    return (struct rf_fuse_file){.directory = inode != DISK,
                                 .size = inode == DISK ? view->source.stored->manifest->disks[view->source.disk] : 0};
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

static bool read_part(rf_disk_view *view, struct rf_segment_part part, char *bytes)
{
    const struct rf_disk_source *source = &view->source;
    const double deadline = source->seconds ? rf_now() + source->seconds : 0;
    for (; !source->lost || !source->lost[part.index]; usleep(RETRY_MICROSECONDS)) {
        if (rf_reader_read(source->reader, source->stored, part, bytes, deadline) == RF_READ_OK)
            return true;
        view->unreadable = part.index + 1;
        if (rf_now() > deadline)
            break;
    }
    return false;
}

static const void *read_disk(void *data, uint64_t inode, uint64_t offset, size_t size, char *buffer)
{
    rf_disk_view *view = data;
    (void)inode;
    offset += rf_manifest_first(view->source.stored->manifest, view->source.disk) * RF_SEGMENT_BYTES;
    for (size_t done = 0; done < size;) {
        const size_t index = (offset + done) / RF_SEGMENT_BYTES, within = (offset + done) % RF_SEGMENT_BYTES;
        const size_t part = size - done < RF_SEGMENT_BYTES - within ? size - done : RF_SEGMENT_BYTES - within;
        if (!read_part(view, (struct rf_segment_part){index, within, part}, buffer + done))
            return NULL;
        done += part;
    }
    return buffer;
}

rf_disk_view *rf_disk_view_mount(const char *path, struct rf_disk_source source, rf_error **err)
{
    static const struct rf_fuse_ops ops = {describe, look_up, next, read_disk, .concurrent = true};
    rf_autofree rf_disk_view *view = rf_alloc(sizeof(*view));
    view->source = source;
    if (source.disk >= source.stored->manifest->disks_count)
        rf_fail(err, RF_FAILED, "the backup has no disk %zu", source.disk + 1);
    else
        view->fuse = rf_fuse_mount(path, &ops, view, err);
    return view->fuse ? RF_STEAL(view) : NULL;
}

void rf_disk_view_free(rf_disk_view *view)
{
    if (view)
        rf_fuse_free(view->fuse);
    free(view);
}

bool rf_disk_view_failed(rf_disk_view *view, size_t *ret_index)
{
    const size_t unreadable = atomic_exchange(&view->unreadable, 0);
    if (unreadable)
        *ret_index = unreadable - 1;
    return unreadable;
}
