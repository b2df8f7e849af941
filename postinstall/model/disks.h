/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The one list of a guest's disks: where each is stored, and under which name the guest sees it. */
#pragma once

#include "base/core/memory.h"
#include "postinstall/model/node.h"
#include "postinstall/model/replica.h"

struct rf_guest_disk {
    char *target; /* "vda"; NULL if the guest has left the profile */
    char *pool;
    char *image;      /* its image file, which does not exist while the disk is replicated */
    char *device;     /* its DRBD device while the guest is highly available; otherwise NULL */
    const char *path; /* what QEMU opens: `device` if set, else `image` */
    uint64_t bytes;   /* the size in the profile; 0 if the guest has left it */
};

/* The boot disk first, then the data disks. The items beyond `count` say where further disks would be. */
struct rf_guest_disks {
    size_t count;
    struct rf_guest_disk items[RF_GUEST_DISKS_MAX];
};

/* The disks in the guest's profile, whether or not they exist yet. */
struct rf_guest_disks rf_guest_disks(const struct rf_node_guest *guest);

/* The same by name. For a guest that has left the profile: its replicas, or else its image files up to the last one
 * that exists. The boot disk is always listed. */
struct rf_guest_disks rf_node_disks(const rf_node_model *model, const char *name);

/* The disks that a replica has volumes for, whatever its state. `path` is the device if `on_devices`. */
struct rf_guest_disks rf_replica_disks(const char *root, const struct rf_replica *replica, bool on_devices);

/* The pool of each of those disks, as an array that the caller owns; NULL if all are in the main pool. */
json_t *rf_disk_pools(const rf_node_model *model, const char *name);

void rf_guest_disks_clear(struct rf_guest_disks *disks);
#define rf_autodisks RF_CLEANUP(rf_guest_disks_clear)

/* Whether the image file of each of those disks exists, in an available pool; and failing unless it does. */
bool rf_node_has_images(const rf_node_model *model, const char *name);
int rf_node_require_images(const rf_node_model *model, const char *name, rf_error **err);

/* One disk's image, for a caller without a model. The caller frees it. */
char *rf_image_path(const char *root, const char *name, size_t index);

/* ".NAME.disk2SUFFIX" in the pool of that disk, so that a rename makes it the image. The caller frees it. */
char *rf_image_hidden_path(const char *root, const char *name, size_t index, const char *suffix);

/* "vda" or "sda" for the boot disk. Data disks start at "vdd" or "sdd", after the seed and the artefacts. The caller
 * frees it. */
char *rf_disk_target(const struct rf_node_guest *guest, size_t index);

/* The index of the data disk that has this target; -1 if none can have it. */
int rf_data_disk_index(const char *boot_target, const char *target);

/* Whether all disks that the guest has are blank image files or volumes. */
bool rf_disks_blank(const struct rf_node_guest *guest);

/* Whether the pools of all the guest's disks can clone an image. */
bool rf_disks_clone(const struct rf_node_guest *guest);
