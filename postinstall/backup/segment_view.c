/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/segment_view.h"

#include "base/core/memory.h"

#include <string.h>

/* restic reads two files at a time in small pieces. Reading whole segments spares a hard disk the seeks. */
enum { SLOTS = 4 };

struct slot {
    uint64_t inode, used;
    char bytes[RF_SEGMENT_BYTES];
};

struct rf_segment_view {
    const rf_manifest *manifest;
    rf_nbd *const *disks;
    const struct rf_child *reader;
    rf_fuse *fuse;
    _Atomic uint64_t read;
    char *_Atomic failure;
    uint64_t clock;
    struct slot slots[SLOTS];
};

struct rf_fuse_file rf_segment_file(const rf_manifest *manifest, uint64_t inode)
{
    if (inode < RF_SEGMENT_INODE)
        return (struct rf_fuse_file){.directory = true};
    const size_t index = inode - RF_SEGMENT_INODE;
    return (struct rf_fuse_file){.size = rf_manifest_length(manifest, index), .changed = manifest->changed[index]};
}

static struct rf_fuse_file describe(void *data, uint64_t inode)
{
    return rf_segment_file(((rf_segment_view *)data)->manifest, inode);
}

/* The cursor is a segment's index. */
static uint64_t next(void *data, uint64_t directory, uint64_t *cursor, char ret_name[RF_FUSE_NAME])
{
    const rf_manifest *manifest = ((rf_segment_view *)data)->manifest;
    const bool root = directory == RF_FUSE_ROOT;
    const size_t first = root ? 0 : (directory - RF_SEGMENT_DIRECTORY_INODE) * RF_SEGMENTS_PER_DIRECTORY;
    const size_t end = root ? manifest->count : first + RF_SEGMENTS_PER_DIRECTORY;
    for (size_t index = *cursor < first ? first : *cursor; index < end && index < manifest->count; index++) {
        if (!manifest->changed[index])
            continue;
        const size_t parent = index / RF_SEGMENTS_PER_DIRECTORY;
        rf_autofree char *name =
            root ? rf_format(RF_SEGMENT_DIRECTORY_FORMAT, parent) : rf_format(RF_SEGMENT_FILE_FORMAT, index);
        snprintf(ret_name, RF_FUSE_NAME, "%s", name);
        *cursor = root ? (parent + 1) * RF_SEGMENTS_PER_DIRECTORY : index + 1;
        return root ? RF_SEGMENT_DIRECTORY_INODE + parent : RF_SEGMENT_INODE + index;
    }
    return 0;
}

static uint64_t look_up(void *data, uint64_t directory, const char *name)
{
    char found[RF_FUSE_NAME];
    uint64_t cursor = strtoull(name, NULL, 10) * (directory == RF_FUSE_ROOT ? RF_SEGMENTS_PER_DIRECTORY : 1);
    const uint64_t inode = next(data, directory, &cursor, found);
    return inode && strcmp(found, name) == 0 ? inode : 0;
}

static int fill(rf_segment_view *view, struct slot *slot, uint64_t inode)
{
    rf_autoerror rf_error *error = NULL;
    const size_t index = inode - RF_SEGMENT_INODE, length = rf_manifest_length(view->manifest, index);
    uint64_t offset;
    rf_nbd *disk = view->disks[rf_manifest_locate(view->manifest, index, &offset)];
    slot->inode = 0;
    if (rf_nbd_read(disk, slot->bytes, length, offset, &error) < 0) {
        if (!view->failure)
            view->failure = rf_error_text(error);
        rf_child_kill(view->reader);
        return -1;
    }
    slot->inode = inode;
    view->read += length;
    return 0;
}

static const void *read_segment(void *data, uint64_t inode, uint64_t offset, size_t size, char *buffer)
{
    rf_segment_view *view = data;
    (void)buffer;
    struct slot *slot = &view->slots[0];
    for (size_t i = 1; i < SLOTS && slot->inode != inode; i++)
        if (view->slots[i].inode == inode || view->slots[i].used < slot->used)
            slot = &view->slots[i];
    if (slot->inode != inode && fill(view, slot, inode) < 0)
        return NULL;
    const bool finished = offset + size == describe(view, inode).size;
    slot->used = finished ? 0 : ++view->clock;
    return slot->bytes + offset;
}

rf_segment_view *rf_segment_view_mount(const char *path, const rf_manifest *manifest, rf_nbd *const *disks,
                                       const struct rf_child *reader, rf_error **err)
{
    static const struct rf_fuse_ops ops = {describe, look_up, next, read_segment, .concurrent = false};
    rf_autosegmentview rf_segment_view *view = rf_alloc(sizeof(*view));
    view->manifest = manifest;
    view->disks = disks;
    view->reader = reader;
    view->fuse = rf_fuse_mount(path, &ops, view, err);
    return view->fuse ? RF_STEAL(view) : NULL;
}

void rf_segment_view_free(rf_segment_view *view)
{
    if (!view)
        return;
    rf_fuse_free(view->fuse);
    free(view->failure);
    free(view);
}

uint64_t rf_segment_view_read(const rf_segment_view *view)
{
    return view->read;
}

int rf_segment_view_check(const rf_segment_view *view, rf_error **err)
{
    const char *failure = view->failure;
    return failure ? rf_fail(err, RF_FAILED, "%s", failure) : 0;
}
