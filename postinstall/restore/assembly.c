/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/assembly.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/restore/image_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

enum { SLOTS = 48 }; /* the packs that restic unpacks at one time have parts of about this many segments */

/* restic stores one blob of zeroes, and delivers it to every segment that has some at once. Those need no buffer. */
enum place { NOWHERE, IN_SLOT, IN_FILE };

struct piece {
    uint32_t offset, size;
    enum place place;
};

struct segment {
    struct piece *pieces;
    size_t count, received;
};

struct slot {
    char *buffer;
    size_t index;
    uint64_t used; /* 0 if it is free */
};

struct rf_assembly {
    const rf_manifest *manifest;
    const char *directory;
    rf_segment_taker *take;
    void *data;
    int file;
    uint64_t clock;
    struct segment *segments;
    struct slot slots[SLOTS];
};

rf_assembly *rf_assembly_new(const rf_manifest *manifest, const char *directory, rf_segment_taker *take, void *data)
{
    rf_assembly *assembly = rf_alloc(sizeof(*assembly));
    *assembly = (rf_assembly){manifest, directory, take, data, .file = -1};
    assembly->segments = rf_alloc(manifest->count * sizeof(*assembly->segments));
    return assembly;
}

void rf_assembly_free(rf_assembly *assembly)
{
    if (!assembly)
        return;
    for (size_t i = 0; i < assembly->manifest->count; i++)
        free(assembly->segments[i].pieces);
    for (size_t i = 0; i < SLOTS; i++)
        free(assembly->slots[i].buffer);
    rf_guard_fd(&assembly->file);
    free(assembly->segments);
    free(assembly);
}

static off_t position(const struct slot *slot, size_t offset)
{
    return (off_t)(slot->index * RF_SEGMENT_BYTES + offset);
}

static int require_whole(const rf_assembly *assembly, ssize_t done, const struct piece *piece, rf_error **err)
{
    if (done == (ssize_t)piece->size)
        return 0;
    return rf_fail_errno(err, RF_FAILED, done < 0 ? errno : ENOSPC, "cannot use a temporary file in %s",
                         assembly->directory);
}

static int evict(rf_assembly *assembly, const struct slot *slot, rf_error **err)
{
    const struct segment *segment = &assembly->segments[slot->index];
    if (assembly->file < 0 && (assembly->file = open(assembly->directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a temporary file in %s", assembly->directory);
    for (struct piece *piece = segment->pieces; piece < segment->pieces + segment->count; piece++) {
        if (piece->place != IN_SLOT)
            continue;
        const ssize_t done =
            pwrite(assembly->file, slot->buffer + piece->offset, piece->size, position(slot, piece->offset));
        if (require_whole(assembly, done, piece, err) < 0)
            return -1;
        piece->place = IN_FILE;
    }
    return 0;
}

/* The segment's own slot, else a free one, else the one that was used least recently. */
static struct slot *slot_for(rf_assembly *assembly, size_t index, rf_error **err)
{
    struct slot *chosen = assembly->slots;
    for (struct slot *slot = assembly->slots; slot < assembly->slots + SLOTS; slot++) {
        if (slot->used && slot->index == index) {
            slot->used = ++assembly->clock;
            return slot;
        }
        if (slot->used < chosen->used)
            chosen = slot;
    }
    if (chosen->used && evict(assembly, chosen, err) < 0)
        return NULL;
    *chosen = (struct slot){chosen->buffer ?: rf_segment_buffer_new(), index, ++assembly->clock};
    return chosen;
}

static int gather(rf_assembly *assembly, const struct slot *slot, rf_error **err)
{
    const struct segment *segment = &assembly->segments[slot->index];
    bool in_file = false;
    for (const struct piece *piece = segment->pieces; piece < segment->pieces + segment->count; piece++) {
        char *bytes = slot->buffer + piece->offset;
        if (piece->place == NOWHERE)
            memset(bytes, 0, piece->size);
        if (piece->place != IN_FILE)
            continue;
        in_file = true;
        if (require_whole(assembly, pread(assembly->file, bytes, piece->size, position(slot, piece->offset)), piece,
                          err) < 0)
            return -1;
    }
    if (in_file) /* only saves space */
        fallocate(assembly->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, position(slot, 0), RF_SEGMENT_BYTES);
    return 0;
}

static int deliver(rf_assembly *assembly, size_t index, rf_error **err)
{
    struct segment *segment = &assembly->segments[index];
    struct slot *slot = slot_for(assembly, index, err);
    if (!slot || gather(assembly, slot, err) < 0)
        return -1;
    free(RF_STEAL(segment->pieces));
    segment->count = slot->used = 0;
    return assembly->take(assembly->data, index, &slot->buffer, err);
}

/* Without this, counting the bytes would not show that a segment is whole. */
static bool fits(const struct segment *segment, struct rf_segment_part part, size_t length)
{
    for (size_t i = 0; i < segment->count; i++)
        if (part.offset < segment->pieces[i].offset + segment->pieces[i].size &&
            segment->pieces[i].offset < part.offset + part.size)
            return false;
    return part.size && part.size <= length - segment->received && part.offset <= length - part.size;
}

int rf_assembly_add(rf_assembly *assembly, struct rf_segment_part part, const char *bytes, rf_error **err)
{
    struct segment *segment = &assembly->segments[part.index];
    const size_t length = rf_manifest_length(assembly->manifest, part.index);
    if (!fits(segment, part, length)) {
        rf_autofree char *range = rf_segment_range(assembly->manifest, part.index);
        return rf_fail(err, RF_FAILED, "the backup's data does not match its manifest in %s", range);
    }
    const bool zero = rf_all_zero(bytes, part.size);
    const struct slot *slot = zero ? NULL : slot_for(assembly, part.index, err);
    if (slot)
        memcpy(slot->buffer + part.offset, bytes, part.size);
    else if (!zero)
        return -1;
    struct piece *piece = rf_array_add(&segment->pieces, &segment->count, sizeof(*piece));
    *piece = (struct piece){(uint32_t)part.offset, (uint32_t)part.size, zero ? NOWHERE : IN_SLOT};
    segment->received += part.size;
    return segment->received == length ? deliver(assembly, part.index, err) : 0;
}
