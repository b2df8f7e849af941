/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What high availability needs of a domain. */
#pragma once

#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/replica.h"

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

/* Points the guest's disks in a definition (definition.h), and in its snapshots, to the replica's devices or back to
 * the image files. Returns whether anything changed. Pure. */
bool rf_definition_set_disks(json_t *definition, const struct rf_replica *replica, bool on_devices);

/* The same for a defined domain that is off. Also disables autostart. */
int rf_domain_set_disks(rf_libvirt *libvirt, const struct rf_replica *replica, bool on_devices, rf_error **err);

/* Shuts the guest down. Returns 1 once its QEMU has ended, 0 if it has not after `seconds`. */
int rf_domain_shut_down(rf_libvirt *libvirt, const char *name, unsigned seconds, rf_error **err);

struct rf_disk_usage {
    uint64_t capacity, memory;
    uint64_t allocated; /* the highest offset that this QEMU has written */
    bool full;          /* the guest is paused because this disk ran out of space */
};

/* Of the disk `path` of a guest. Returns 1, or 0 if no such disk is attached. */
int rf_domain_disk_usage(rf_libvirt *libvirt, const char *name, const char *path, struct rf_disk_usage *ret_usage,
                         rf_error **err);
