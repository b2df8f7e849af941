/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/image_set.h"

#include "base/core/memory.h"
#include "base/core/units.h"

#include <sys/param.h>

/* A checkpoint flushes the pool's disks, which stalls the writes, so the interval doubles up to a limit. */
enum { FIRST_CHECKPOINT_SECONDS = 5, CHECKPOINT_SECONDS_MAX = 60, CHECKPOINT_SEGMENTS_MIN = 8 };

struct rf_image_set {
    const rf_manifest *manifest;
    char *const *paths;
    rf_image_writer *writers[RF_GUEST_DISKS_MAX]; /* from a disk's first write until it is whole */
    bool *written;
    size_t next;
    _Atomic uint64_t bytes;
    struct rf_checkpoint progress; /* the latest */
    double recorded, interval;
};

bool rf_image_set_lacks(const rf_image_set *set, size_t index)
{
    return index >= set->next && set->manifest->changed[index] && !set->written[index];
}

static size_t first_lacking(const rf_image_set *set)
{
    size_t index = set->next;
    while (index < set->manifest->count && !rf_image_set_lacks(set, index))
        index++;
    return index;
}

rf_image_set *rf_image_set_new(const rf_manifest *manifest, char *const *paths, struct rf_checkpoint progress)
{
    rf_image_set *set = rf_alloc(sizeof(*set));
    *set = (rf_image_set){manifest, paths, .next = MIN(progress.position, manifest->count), .progress = progress};
    set->written = rf_alloc(manifest->count * sizeof(*set->written));
    set->bytes = rf_manifest_bytes_between(manifest, 0, set->next);
    set->next = first_lacking(set);
    set->recorded = rf_now();
    set->interval = FIRST_CHECKPOINT_SECONDS;
    return set;
}

void rf_image_set_free(rf_image_set *set)
{
    if (!set)
        return;
    for (size_t disk = 0; disk < RF_GUEST_DISKS_MAX; disk++)
        rf_image_writer_free(set->writers[disk]);
    free(set->written);
    free(set);
}

size_t rf_image_set_next(const rf_image_set *set)
{
    return set->next;
}

uint64_t rf_image_set_bytes(const rf_image_set *set)
{
    return set->bytes;
}

static int checkpoint_if_due(rf_image_set *set, rf_image_writer *writer, rf_error **err)
{
    if (set->next < set->progress.position + CHECKPOINT_SEGMENTS_MIN || rf_now() - set->recorded < set->interval)
        return 0;
    set->progress.position = set->next;
    set->recorded = rf_now();
    set->interval = MIN(2 * set->interval, CHECKPOINT_SECONDS_MAX);
    return rf_image_writer_checkpoint(writer, set->progress, err);
}

/* In the order of the disks, because a position also vouches for all earlier ones. */
static int advance(rf_image_set *set, rf_error **err)
{
    const size_t next = first_lacking(set);
    for (size_t disk = 0; disk < set->manifest->disks_count; disk++) {
        const size_t end = rf_manifest_first(set->manifest, disk + 1);
        if (next < end) {
            set->next = next;
            return set->writers[disk] ? checkpoint_if_due(set, set->writers[disk], err) : 0;
        }
        rf_autoimagewriter rf_image_writer *whole = RF_STEAL(set->writers[disk]);
        if (!whole)
            continue;
        set->progress.position = end;
        if (rf_image_writer_finish(whole, set->progress, err) < 0)
            return -1;
    }
    set->next = next;
    return 0;
}

int rf_image_set_write(rf_image_set *set, size_t index, char **buffer, rf_error **err)
{
    const rf_manifest *manifest = set->manifest;
    uint64_t offset;
    const size_t disk = rf_manifest_locate(manifest, index, &offset), length = rf_manifest_length(manifest, index);
    if (!set->writers[disk]) {
        const size_t first = MAX(set->next, rf_manifest_first(manifest, disk));
        const uint64_t bytes = rf_manifest_bytes_between(manifest, first, rf_manifest_first(manifest, disk + 1));
        set->writers[disk] = rf_image_writer_open(set->paths[disk], bytes, err);
    }
    if (!set->writers[disk] || rf_image_writer_write(set->writers[disk], buffer, length, offset, err) < 0)
        return -1;
    set->written[index] = true;
    set->bytes += length;
    return advance(set, err);
}
