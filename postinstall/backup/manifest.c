/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/manifest.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <inttypes.h>
#include <string.h>

#define FILE_MAX (256U << 20)
#define DISK_MAX (INT64_C(256) << 40) /* eight digits number its segments */

size_t rf_manifest_first(const rf_manifest *manifest, size_t disk)
{
    size_t first = 0;
    for (size_t i = 0; i < disk; i++)
        first += (manifest->disks[i] + RF_SEGMENT_BYTES - 1) / RF_SEGMENT_BYTES;
    return first;
}

size_t rf_manifest_locate(const rf_manifest *manifest, size_t index, uint64_t *ret_offset)
{
    size_t disk = manifest->disks_count - 1;
    while (rf_manifest_first(manifest, disk) > index)
        disk--;
    *ret_offset = (index - rf_manifest_first(manifest, disk)) * RF_SEGMENT_BYTES;
    return disk;
}

rf_manifest *rf_manifest_new_disks(const uint64_t *sizes, size_t count)
{
    rf_manifest *manifest = rf_alloc(sizeof(*manifest));
    manifest->about = json_object();
    memcpy(manifest->disks, sizes, count * sizeof(*sizes));
    manifest->disks_count = count;
    manifest->size = rf_manifest_first(manifest, count - 1) * RF_SEGMENT_BYTES + sizes[count - 1];
    manifest->count = rf_manifest_first(manifest, count);
    manifest->changed = rf_alloc((manifest->count + 1) * sizeof(*manifest->changed));
    return manifest;
}

rf_manifest *rf_manifest_new(uint64_t size)
{
    return rf_manifest_new_disks(&size, 1);
}

void rf_manifest_free(rf_manifest *manifest)
{
    if (!manifest)
        return;
    json_decref(manifest->about);
    free(manifest->changed);
    free(manifest);
}

static bool read_runs(rf_manifest *manifest, const json_t *runs)
{
    json_int_t end = 0;
    for (size_t i = 0; i < json_array_size(runs); i++) {
        json_int_t first, count, changed;
        if (json_unpack(json_array_get(runs, i), "[III]", &first, &count, &changed) < 0 || first < end || count < 1 ||
            changed < 1 || count > (json_int_t)manifest->count - first)
            return false;
        for (end = first; end < first + count; end++)
            manifest->changed[end] = changed;
    }
    return json_is_array(runs);
}

/* NULL unless `disks` lists sizes that add up to `size`. */
static rf_manifest *new_from_list(const json_t *disks, json_int_t size)
{
    uint64_t sizes[RF_GUEST_DISKS_MAX], sum = 0;
    const size_t count = json_array_size(disks);
    if (count < 2 || count > RF_GUEST_DISKS_MAX)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        sizes[i] = (uint64_t)json_integer_value(json_array_get(disks, i));
        if (!sizes[i] || sizes[i] > (uint64_t)size - sum)
            return NULL;
        sum += sizes[i];
    }
    rf_automanifest rf_manifest *manifest = rf_manifest_new_disks(sizes, count);
    return manifest->size == (uint64_t)size ? RF_STEAL(manifest) : NULL;
}

rf_manifest *rf_manifest_load(const char *path, rf_error **err)
{
    rf_autojson json_t *document = rf_json_load(path, FILE_MAX, err);
    if (!document)
        return NULL;
    const json_int_t format = rf_json_integer(document, "richtfest_backup", 0);
    const json_int_t size = rf_json_integer(document, "size", 0);
    if (format > RF_BACKUP_FORMAT_DISKS) {
        rf_fail(err, RF_FAILED, "the backup has format %lld, which this version cannot read; use a newer Richtfest",
                (long long)format);
        return NULL;
    }
    const bool valid = format >= RF_BACKUP_FORMAT && size > 0 && size <= DISK_MAX &&
                       rf_json_integer(document, "segment_size", 0) == (json_int_t)RF_SEGMENT_BYTES;
    rf_automanifest rf_manifest *manifest = NULL;
    if (valid)
        manifest = format == RF_BACKUP_FORMAT ? rf_manifest_new((uint64_t)size)
                                              : new_from_list(json_object_get(document, "disks"), size);
    if (!manifest || !read_runs(manifest, json_object_get(document, "segments"))) {
        rf_fail(err, RF_FAILED, "the backup's " RF_MANIFEST_NAME " is damaged");
        return NULL;
    }
    json_object_del(document, "segments");
    json_object_update(manifest->about, document);
    return RF_STEAL(manifest);
}

static void add_disks(const rf_manifest *manifest, json_t *document)
{
    json_t *sizes = json_array();
    for (size_t i = 0; i < manifest->disks_count; i++)
        json_array_append_new(sizes, json_integer((json_int_t)manifest->disks[i]));
    json_object_update_new(document,
                           json_pack("{s:i,s:o}", "richtfest_backup", RF_BACKUP_FORMAT_DISKS, "disks", sizes));
}

int rf_manifest_save(const rf_manifest *manifest, const char *path, rf_error **err)
{
    rf_autojson json_t *document = json_pack("{s:i,s:I,s:I}", "richtfest_backup", RF_BACKUP_FORMAT, "size",
                                             (json_int_t)manifest->size, "segment_size", (json_int_t)RF_SEGMENT_BYTES);
    json_t *runs = json_array();
    for (size_t first = 0, end = 0; first < manifest->count; first = end) {
        while (end < manifest->count && manifest->changed[end] == manifest->changed[first])
            end++;
        if (manifest->changed[first])
            json_array_append_new(runs, json_pack("[III]", (json_int_t)first, (json_int_t)(end - first),
                                                  (json_int_t)manifest->changed[first]));
    }
    if (manifest->disks_count > 1)
        add_disks(manifest, document);
    json_object_update(document, manifest->about);
    json_object_set_new(document, "segments", runs);
    rf_autofree char *text = json_dumps(document, JSON_COMPACT);
    rf_append(&text, "\n");
    return rf_write_file(path, text, strlen(text), 0600, err);
}

size_t rf_manifest_length(const rf_manifest *manifest, size_t index)
{
    uint64_t offset;
    const size_t disk = rf_manifest_locate(manifest, index, &offset);
    const uint64_t rest = manifest->disks[disk] - offset;
    return rest < RF_SEGMENT_BYTES ? rest : RF_SEGMENT_BYTES;
}

uint64_t rf_manifest_bytes_between(const rf_manifest *manifest, size_t first, size_t end)
{
    uint64_t bytes = 0;
    for (size_t i = first; i < end && i < manifest->count; i++)
        bytes += manifest->changed[i] ? rf_manifest_length(manifest, i) : 0;
    return bytes;
}

uint64_t rf_manifest_bytes(const rf_manifest *manifest, int64_t since)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < manifest->count; i++)
        if (manifest->changed[i] && manifest->changed[i] >= since)
            bytes += rf_manifest_length(manifest, i);
    return bytes;
}

int64_t rf_manifest_advance(rf_manifest *manifest, const rf_manifest *parent, const bool *data, const bool *dirty,
                            int64_t now)
{
    for (size_t i = 0; parent && i < parent->count; i++)
        if (parent->changed[i] >= now)
            now = parent->changed[i] + 1;
    for (size_t i = 0; i < manifest->count; i++) {
        const int64_t before = parent && !dirty[i] ? parent->changed[i] : 0;
        manifest->changed[i] = !data[i] ? 0 : before ? before : now;
    }
    return now;
}

char *rf_segment_path(size_t index)
{
    return rf_format("disk/" RF_SEGMENT_DIRECTORY_FORMAT "/" RF_SEGMENT_FILE_FORMAT, index / RF_SEGMENTS_PER_DIRECTORY,
                     index);
}

char *rf_segment_range(const rf_manifest *manifest, size_t index)
{
    uint64_t offset;
    const size_t disk = rf_manifest_locate(manifest, index, &offset);
    return rf_format("bytes %" PRIu64 " to %" PRIu64 " of disk %zu", offset,
                     offset + rf_manifest_length(manifest, index) - 1, disk + 1);
}
