/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/disks.h"

#include "base/core/file.h"
#include "postinstall/model/replica.h"

char *rf_disk_target(const struct rf_node_guest *guest, size_t index)
{
    return rf_format("%cd%c", guest->recipe->plain ? 's' : 'v', index ? 'c' + (int)index : 'a');
}

static struct rf_guest_disks locate(const rf_node_model *model, const char *name, size_t count)
{
    struct rf_guest_disks disks = {.count = count};
    struct rf_replica replica;
    const size_t replicated = rf_replica_in_use(model->cluster, name, &replica) ? replica.disks : 0;
    for (size_t i = 0; i < count; i++) {
        struct rf_guest_disk *disk = &disks.items[i];
        disk->image = rf_node_image_path(model, name, i);
        disk->device = i < replicated ? rf_replica_device(&replica, i) : NULL;
        disk->path = disk->device ? disk->device : disk->image;
    }
    return disks;
}

struct rf_guest_disks rf_guest_disks(const struct rf_node_guest *guest)
{
    struct rf_guest_disks disks = locate(guest->node, guest->asked->name, rf_guest_disk_count(guest));
    for (size_t i = 0; i < disks.count; i++) {
        disks.items[i].target = rf_disk_target(guest, i);
        disks.items[i].bytes = rf_guest_disk_bytes(guest, i);
    }
    return disks;
}

struct rf_guest_disks rf_node_disks(const rf_node_model *model, const char *name)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    struct rf_replica replica;
    size_t count = 1;
    if (guest)
        return rf_guest_disks(guest);
    if (rf_replica_in_use(model->cluster, name, &replica))
        return locate(model, name, replica.disks);
    for (size_t i = 1; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *image = rf_node_image_path(model, name, i);
        if (rf_exists(image))
            count = i + 1;
    }
    return locate(model, name, count);
}

void rf_guest_disks_clear(struct rf_guest_disks *disks)
{
    for (size_t i = 0; i < disks->count; i++) {
        free(disks->items[i].target);
        free(disks->items[i].image);
        free(disks->items[i].device);
    }
    disks->count = 0;
}
