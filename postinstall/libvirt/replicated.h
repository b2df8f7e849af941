/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What high availability needs of a domain. */
#pragma once

#include "postinstall/libvirt/libvirt.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The process id of the guest's QEMU, or 0. Works while libvirt is down or busy. */
pid_t rf_domain_process(const char *name);

/* Points the guest's own disk in a definition (definition.h), and in its snapshots, to a file or to a block device
 * below /dev. Returns whether anything changed. Pure. */
bool rf_definition_set_disk(json_t *definition, const char *path);

/* The same for a defined domain that is off. Also disables autostart. */
int rf_domain_set_disk(rf_libvirt *libvirt, const char *name, const char *path, rf_error **err);

/* rf_definition_save, unless the records are current: rewriting them would create a new bundle. */
int rf_definition_refresh(rf_libvirt *libvirt, const char *root, const char *name, rf_error **err);

/* Shuts the guest down. Returns 1 once its QEMU has ended, 0 if it has not after `seconds`. */
int rf_domain_shut_down(rf_libvirt *libvirt, const char *name, unsigned seconds, rf_error **err);

struct rf_disk_usage {
    uint64_t capacity, memory;
    uint64_t allocated; /* the highest offset that this QEMU has written */
    bool full;          /* the guest is paused because its disk ran out of space */
};

/* Of a running guest whose disk is `path`. */
int rf_domain_disk_usage(rf_libvirt *libvirt, const char *name, const char *path, struct rf_disk_usage *ret_usage,
                         rf_error **err);
