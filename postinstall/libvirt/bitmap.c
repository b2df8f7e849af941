/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/bitmap.h"

#include "base/core/memory.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/qmp.h"
#include "postinstall/storage/image.h"

#include <string.h>

static void add(json_t *found, const json_t *bitmap, bool usable, const char *node)
{
    const char *name = rf_json_string(bitmap, "name");
    if (name && rf_starts_with(name, RF_BITMAP_PREFIX))
        json_object_set_new(found, name, json_pack("{s:b,s:s*}", "usable", usable, "node", node));
}

/* Each disk of a guest has bitmaps of the same names. */
static json_t *find_live(virDomainPtr domain, const char *disk, rf_error **err)
{
    rf_autojson json_t *nodes = rf_qmp(domain, "query-named-block-nodes", json_pack("{s:b}", "flat", true), err);
    json_t *found = nodes ? json_object() : NULL;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i), *bitmaps = json_object_get(node, "dirty-bitmaps");
        const char *file = rf_json_string(node, "file"); /* a path, or JSON that contains it */
        if (file && !strstr(file, disk))
            continue;
        for (size_t k = 0; k < json_array_size(bitmaps); k++) {
            const json_t *bitmap = json_array_get(bitmaps, k);
            const bool usable = rf_json_true(bitmap, "recording") && !rf_json_true(bitmap, "inconsistent");
            add(found, bitmap, usable, rf_json_string(node, "node-name"));
        }
    }
    return found;
}

/* A usable bitmap has the one flag "auto". "in-use" remains where QEMU was killed. */
static json_t *find_stored(rf_runner *runner, const char *disk, rf_error **err)
{
    rf_autojson json_t *info = rf_image_info(runner, disk, false, err), *usable = json_pack("[s]", "auto");
    if (!info)
        return NULL;
    const json_t *bitmaps =
        json_object_get(json_object_get(json_object_get(info, "format-specific"), "data"), "bitmaps");
    json_t *found = json_object();
    for (size_t i = 0; i < json_array_size(bitmaps); i++) {
        const json_t *bitmap = json_array_get(bitmaps, i);
        add(found, bitmap, json_equal(json_object_get(bitmap, "flags"), usable), NULL);
    }
    return found;
}

static json_t *find(rf_runner *runner, virDomainPtr domain, const char *disk, rf_error **err)
{
    if (!domain)
        return find_stored(runner, disk, err);
    const int active = rf_domain_active(domain, err);
    return active < 0 ? NULL : active ? find_live(domain, disk, err) : find_stored(runner, disk, err);
}

json_t *rf_bitmaps_list(rf_runner *runner, virDomainPtr domain, const char *disk, rf_error **err)
{
    rf_autojson json_t *found = find(runner, domain, disk, err);
    json_t *bitmaps = found ? json_object() : NULL, *bitmap;
    const char *name;
    json_object_foreach(found, name, bitmap)
    {
        json_object_set(bitmaps, name, json_object_get(bitmap, "usable"));
    }
    return bitmaps;
}

static int remove_one(rf_runner *runner, virDomainPtr domain, const char *disk, const char *name, const char *node,
                      rf_error **err)
{
    if (!node)
        return rf_run_argv(runner, RF_ARGV("qemu-img", "bitmap", "--remove", "-f", "qcow2", disk, name), err);
    rf_autojson json_t *done =
        rf_qmp(domain, "block-dirty-bitmap-remove", json_pack("{s:s,s:s}", "node", node, "name", name), err);
    return done ? 0 : -1;
}

static enum rf_bitmap_use use_of(const char *name)
{
    return rf_starts_with(name, RF_BITMAP_COPY_PREFIX) ? RF_BITMAP_COPY : RF_BITMAP_BACKUP;
}

int rf_bitmaps_remove(rf_runner *runner, virDomainPtr domain, const char *disk, unsigned uses, const char *keep,
                      rf_error **err)
{
    rf_autojson json_t *found = find(runner, domain, disk, err);
    const char *name;
    json_t *bitmap;
    json_object_foreach(found, name, bitmap)
    {
        if ((uses & use_of(name)) && (!keep || strcmp(name, keep) != 0) &&
            remove_one(runner, domain, disk, name, rf_json_string(bitmap, "node"), err) < 0)
            return -1;
    }
    return found ? 0 : -1;
}

int rf_bitmaps_remove_all(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *disk, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(libvirt, name, &status, err) < 0)
        return -1;
    if (!status.defined && !status.active)
        return rf_bitmaps_remove_stored(runner, disk, err);
    rf_autodomain virDomainPtr domain = rf_domain_require(libvirt, name, err);
    return domain ? rf_bitmaps_remove(runner, domain, disk, RF_BITMAP_BACKUP | RF_BITMAP_COPY, NULL, err) : -1;
}

int rf_bitmaps_remove_stored(rf_runner *runner, const char *image, rf_error **err)
{
    return rf_bitmaps_remove(runner, NULL, image, RF_BITMAP_BACKUP | RF_BITMAP_COPY, NULL, err);
}
