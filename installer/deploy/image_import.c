/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/image_import.h"

#include "base/core/file.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "installer/deploy/guest_images.h"
#include "installer/run/artefacts.h"
#include "postinstall/model/pool_room.h"

#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

/* Running guests pause when their sparse disks cannot grow. */
static int check_space(const char *directory, const struct rf_guest_image *image, rf_error **err)
{
    struct statvfs pool;
    if (statvfs(directory, &pool) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read the free space of %s", directory);
    const uint64_t needed = image->size + rf_pool_kept_free((uint64_t)pool.f_blocks * pool.f_frsize);
    if ((uint64_t)pool.f_bavail * pool.f_frsize >= needed)
        return 0;
    rf_autofree char *size = rf_size_text(needed);
    return rf_fail(err, RF_FAILED, "%s needs %s free in %s, including the guests' reserve; free some space",
                   image->name, size, directory);
}

static int import_one(struct rf_step_env *env, const char *medium, rf_guest_images *images,
                      const struct rf_guest_image *image, rf_error **err)
{
    rf_autofree char *list = rf_format("%s%s", images->directory, strrchr(RF_ARTEFACTS_FILE, '/'));
    /* The list comes first: an image that exists is not visited again after a crash. */
    if (check_space(images->directory, image, err) < 0 ||
        (!image->is_base && rf_artefacts_merge(medium, image->name, list, err) < 0))
        return -1;
    rf_step_note(env, "importing %s", image->name);
    return rf_guest_images_copy(env, images, image, err);
}

static int import_missing(struct rf_step_env *env, const char *medium, rf_guest_images *images, size_t *count,
                          rf_error **err)
{
    rf_autofree char *failures = NULL;
    for (size_t i = 0; i < images->count; i++)
        images->total += images->list[i].exists ? 0 : images->list[i].size;
    for (size_t i = 0; i < images->count; i++) {
        const struct rf_guest_image *image = &images->list[i];
        rf_autoerror rf_error *error = NULL;
        if (image->exists)
            continue;
        if (import_one(env, medium, images, image, &error) == 0) {
            ++*count;
            continue;
        }
        rf_autofree char *why = rf_error_text(error);
        rf_append(&failures, "\n%s", why);
        if (image->is_base)
            break;
    }
    return failures ? rf_fail(err, RF_FAILED, "some images were not imported:%s", failures) : 0;
}

int rf_image_import(struct rf_step_env *env, const struct rf_image_import *import, size_t *count, rf_error **err)
{
    rf_autoguestimages rf_guest_images *images = NULL;
    if (rf_make_dirs(import->directory, 0755, err) < 0 ||
        rf_guest_images_open(import->medium, import->directory, &images, err) < 0)
        return -1;
    const bool pending = rf_guest_images_pending(images);
    if (import->pending_only && !pending)
        return 0;
    if (strcmp(images->manifest->version, RF_VERSION) != 0)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the medium holds Richtfest %s, but this node has the recipes of " RF_VERSION
                       "; use a matching ISO, or upgrade with `richtfest root deploy`",
                       images->manifest->version);
    if (import_missing(env, import->medium, images, count, err) < 0)
        return -1;
    return pending ? rf_guest_images_update_pending(images, err) : 0;
}
