/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/segment_sink.h"

#include "base/core/memory.h"
#include "postinstall/backup/segment_view.h"
#include "postinstall/restore/assembly.h"

struct rf_segment_sink {
    struct rf_sink_target target;
    rf_assembly *assembly;
    rf_fuse *fuse;
    bool *created;
    char *_Atomic failure;
};

static struct rf_fuse_file describe(void *data, uint64_t inode)
{
    return rf_segment_file(((rf_segment_sink *)data)->target.manifest, inode);
}

/* The inode of the segment with this name, or 0. */
static uint64_t segment_named(const rf_segment_sink *sink, const char *name)
{
    char *end;
    const size_t index = strtoull(name, &end, 10);
    return !*end && index < sink->target.manifest->count ? RF_SEGMENT_INODE + index : 0;
}

static uint64_t look_up(void *data, uint64_t directory, const char *name)
{
    const rf_segment_sink *sink = data;
    const uint64_t inode = segment_named(sink, name), index = inode - RF_SEGMENT_INODE;
    if (!inode || directory == RF_FUSE_ROOT)
        return inode ? RF_SEGMENT_DIRECTORY_INODE + index : 0;
    return sink->created[index] || !rf_image_set_lacks(sink->target.images, index) ? inode : 0;
}

static uint64_t create(void *data, uint64_t directory, const char *name)
{
    rf_segment_sink *sink = data;
    const uint64_t inode = directory == RF_FUSE_ROOT ? 0 : segment_named(sink, name);
    if (inode)
        sink->created[inode - RF_SEGMENT_INODE] = true;
    return inode;
}

static bool write_part(void *data, uint64_t inode, uint64_t offset, size_t size, const char *bytes)
{
    rf_segment_sink *sink = data;
    rf_autoerror rf_error *error = NULL;
    const struct rf_segment_part part = {inode - RF_SEGMENT_INODE, offset, size};
    if (sink->failure || !sink->created[part.index])
        return false;
    if (rf_assembly_add(sink->assembly, part, bytes, &error) == 0)
        return true;
    sink->failure = rf_error_text(error);
    rf_child_kill(sink->target.writer);
    return false;
}

static int take(void *images, size_t index, char **buffer, rf_error **err)
{
    return rf_image_set_write(images, index, buffer, err);
}

rf_segment_sink *rf_segment_sink_mount(const char *path, struct rf_sink_target target, rf_error **err)
{
    static const struct rf_fuse_ops ops = {describe, look_up, .create = create, .write = write_part};
    rf_autosegmentsink rf_segment_sink *sink = rf_alloc(sizeof(*sink));
    sink->target = target;
    sink->created = rf_alloc(target.manifest->count * sizeof(*sink->created));
    sink->assembly = rf_assembly_new(target.manifest, target.scratch, take, target.images);
    sink->fuse = rf_fuse_mount(path, &ops, sink, err);
    return sink->fuse ? RF_STEAL(sink) : NULL;
}

void rf_segment_sink_free(rf_segment_sink *sink)
{
    if (!sink)
        return;
    rf_fuse_free(sink->fuse);
    rf_assembly_free(sink->assembly);
    free(sink->created);
    free(sink->failure);
    free(sink);
}

int rf_segment_sink_check(const rf_segment_sink *sink, rf_error **err)
{
    const char *failure = sink->failure;
    return failure ? rf_fail(err, RF_FAILED, "%s", failure) : 0;
}
