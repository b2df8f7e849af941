/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/disks.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/paths.h"
#include "postinstall/model/location.h"
#include "postinstall/storage/image.h"

#include <string.h>

char *rf_disk_target(const struct rf_node_guest *guest, size_t index)
{
    return rf_format("%cd%c", guest->recipe->plain || guest->recipe->scsi ? 's' : 'v', index ? 'c' + (int)index : 'a');
}

int rf_data_disk_index(const char *boot_target, const char *target)
{
    const int index = strlen(target) == 3 && strncmp(target, boot_target, 2) == 0 ? target[2] - 'c' : 0;
    return index > 0 && index < RF_GUEST_DISKS_MAX ? index : -1;
}

char *rf_image_path(const char *root, const char *name, size_t index)
{
    rf_autofree char *pool = rf_location_of(root, name, index);
    return rf_pool_image(root, pool, name, index);
}

char *rf_image_hidden_path(const char *root, const char *name, size_t index, const char *suffix)
{
    rf_autofree char *pool = rf_location_of(root, name, index), *directory = rf_pool_directory(root, pool);
    rf_autofree char *infix = rf_disk_infix(index);
    return rf_format("%s/.%s%s%s", directory, name, infix, suffix);
}

/* `replica` is NULL for a guest on image files. */
static struct rf_guest_disks list(const char *root, const char *name, const struct rf_replica *replica, size_t count)
{
    struct rf_guest_disks disks = {.count = count};
    rf_autojson json_t *pools = rf_location_pools(root, name);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        struct rf_guest_disk *disk = &disks.items[i];
        disk->pool = rf_strdup(json_string_value(json_array_get(pools, i)));
        disk->image = rf_pool_image(root, disk->pool, name, i);
        disk->device = replica && i < count ? rf_replica_device(replica, i) : NULL;
        disk->path = disk->device ?: disk->image;
    }
    return disks;
}

static struct rf_guest_disks locate(const rf_node_model *model, const char *name, size_t count)
{
    struct rf_replica replica;
    return list(model->root, name, rf_replica_on_drbd(model->cluster, name, &replica) ? &replica : NULL, count);
}

struct rf_guest_disks rf_replica_disks(const char *root, const struct rf_replica *replica, bool on_devices)
{
    struct rf_guest_disks disks = list(root, replica->guest, replica, replica->disks);
    for (size_t i = 0; i < disks.count && !on_devices; i++)
        disks.items[i].path = disks.items[i].image;
    return disks;
}

static struct rf_guest_disks of_unlisted(const rf_node_model *model, const char *name)
{
    struct rf_replica replica;
    if (rf_replica_on_drbd(model->cluster, name, &replica))
        return locate(model, name, replica.disks);
    struct rf_guest_disks disks = locate(model, name, 1);
    for (size_t i = 1; i < RF_GUEST_DISKS_MAX; i++)
        if (rf_pool_may_hang(disks.items[i].image) || rf_exists(disks.items[i].image))
            disks.count = i + 1;
    return disks;
}

struct rf_guest_disks rf_guest_disks(const struct rf_node_guest *guest)
{
    struct rf_guest_disks disks = locate(guest->node, guest->asked->name, rf_guest_disk_count(guest));
    for (size_t i = 0; i < disks.count; i++) {
        disks.items[i].target = guest->recipe ? rf_disk_target(guest, i) : NULL;
        disks.items[i].bytes = rf_guest_disk_bytes(guest, i);
    }
    return disks;
}

struct rf_guest_disks rf_node_disks(const rf_node_model *model, const char *name)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    return guest ? rf_guest_disks(guest) : of_unlisted(model, name);
}

json_t *rf_disk_pools(const rf_node_model *model, const char *name)
{
    if (!rf_location_pooled(model->root, name))
        return NULL;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    json_t *pools = json_array();
    for (size_t i = 0; i < disks.count; i++)
        json_array_append_new(pools, json_string(disks.items[i].pool));
    return pools;
}

void rf_guest_disks_clear(struct rf_guest_disks *disks)
{
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        free(disks->items[i].target);
        free(disks->items[i].pool);
        free(disks->items[i].image);
        free(disks->items[i].device);
    }
    *disks = (struct rf_guest_disks){0};
}

int rf_node_require_images(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_location_require(model->root, name, err) < 0)
        return -1;
    for (size_t i = 0; i < disks.count; i++)
        if (!rf_exists(disks.items[i].image))
            return rf_fail(err, RF_FAILED,
                           "the disk %s of %s is missing; %s see " RF_DOCS "/reference/operations.md#damaged-disks",
                           disks.items[i].image, name,
                           i ? "if it is new in the profile, run 'richtfest apply --node'; otherwise"
                             : "restore a backup, import an export or");
    return 0;
}

bool rf_node_has_images(const rf_node_model *model, const char *name)
{
    return rf_node_require_images(model, name, NULL) == 0;
}

bool rf_disks_clone(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < disks.count; i++)
        if (!rf_image_clones(disks.items[i].image))
            return false;
    return true;
}

bool rf_disks_blank(const struct rf_node_guest *guest)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (const struct rf_guest_disk *disk = disks.items; disk < disks.items + disks.count; disk++)
        if (disk->device || rf_pool_may_hang(disk->image) || (rf_exists(disk->image) && !rf_image_blank(disk->image)))
            return false;
    return true;
}
