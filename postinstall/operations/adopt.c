/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/adopt.h"

#include "base/core/file.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/kept.h"
#include "postinstall/libvirt/bitmap.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/location.h"
#include "postinstall/storage/image.h"
#include "postinstall/storage/kind.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_device(const char *source)
{
    return rf_starts_with(source, "/dev/");
}

bool rf_disk_adopted(const struct rf_node_guest *guest, size_t index, const char *source)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const char *image = disks.items[index].image;
    return source && rf_exists(image) && (!rf_exists(source) || rf_same_file(source, image));
}

/* A volume's device does not name its pool. Once it has a link, it is no longer among the unlinked ones. */
static char *image_for(const struct rf_node_guest *guest, size_t index, const char *source)
{
    const rf_node_model *model = guest->node;
    rf_autofree char *pool = rf_pool_of_path(source);
    if (!is_device(source))
        return rf_pool_image(model->root, pool, guest->asked->name, index);
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        const char *name = model->profile->storage.pools[i].name;
        rf_autofree char *image = rf_pool_image(model->root, name, guest->asked->name, index);
        rf_autojson json_t *formers = rf_pool_available(model->root, name) ? rf_image_formers(image, NULL) : NULL;
        if (rf_json_contains(formers, source) || (formers && rf_same_file(image, source)))
            return RF_STEAL(image);
    }
    return NULL;
}

static int keep_other(const struct rf_node_guest *guest, size_t index, const char *image, rf_error **err)
{
    const struct rf_kept set = rf_kept_new(guest->node, guest->asked->name, RF_KEPT_REPLACED);
    rf_autofree char *kept = rf_kept_path(&set, image, index);
    fprintf(stderr, "richtfest: warning: %s existed already, and is kept as %s\n", image, kept);
    return rf_disk_place(image, kept, err);
}

static int give_name(const char *source, const char *image, rf_error **err)
{
    if (!is_device(source))
        return rf_disk_place(source, image, err);
    unlink(image); /* the link to a lost volume */
    return symlink(source, image) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", image) : 0;
}

/* The record comes before the name, so that a repeated call finds the source or the disk. */
int rf_disk_adopt(const struct rf_node_guest *guest, size_t index, const char *source, rf_error **err)
{
    if (rf_disk_adopted(guest, index, source))
        return 0;
    rf_autofree char *image = rf_exists(source) ? image_for(guest, index, source) : NULL;
    if (!image)
        return rf_fail(err, RF_FAILED, "%s is missing; is its pool available?", source);
    rf_autofree char *pool = rf_pool_of_path(image), *directory = rf_path_in_directory_of("/", image);
    rf_autojson json_t *record = rf_pool_load(guest->node->root, pool);
    const bool named = rf_same_file(source, image);
    if (rf_pool_shared(record) && !rf_image_on_volume(image))
        chmod(source, 0666); /* as the other images there, which any member's QEMU must open */
    if ((!named && rf_exists(image) && keep_other(guest, index, image, err) < 0) ||
        rf_location_set(guest->node->root, guest->asked->name, index, pool, err) < 0 ||
        (!named && give_name(source, image, err) < 0))
        return -1;
    return rf_directory_flush(directory, err);
}

int rf_disk_adopt_used(rf_runner *runner, const struct rf_node_guest *guest, size_t index, const char *source,
                       rf_error **err)
{
    if (rf_exists(source) && rf_bitmaps_remove_stored(runner, source, err) < 0)
        return -1;
    if (rf_disk_adopt(guest, index, source, err) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_image_identity_forget(disks.items[index].image); /* or it would count as replaced behind the node's back */
    return 0;
}

int rf_guest_require_pool(const struct rf_node_guest *guest, const char *pool, rf_error **err)
{
    const char *root = guest->node->root;
    rf_autojson json_t *record = rf_pool_load(root, pool);
    if (rf_pool_require(root, pool, err) < 0 || rf_pool_require_listed(root, pool, err) < 0)
        return -1;
    if (guest->asked->ha && !rf_pool_shared(record) && !rf_same(pool, RF_MAIN_POOL))
        return rf_fail(err, RF_FAILED, "it is highly available, which needs the pool main or a shared one");
    if (rf_pool_shared(record) && guest->asked->replicate.to)
        return rf_fail(err, RF_FAILED, "a guest in a shared pool fails over without a copy; remove `replicate` first");
    return 0;
}
