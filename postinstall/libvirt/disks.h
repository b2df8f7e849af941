/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The writable disks of a domain. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/disks.h"

/* [{"target", "path", "format"}] with the boot disk first: the disks of the definition, and those that only the running
 * domain has. "path" is absent if a disk is neither a file nor a block device. The caller owns it. */
json_t *rf_domain_disks(virDomainPtr domain, rf_error **err);

/* The same for the running domain alone, or the definition if it is off. */
json_t *rf_domain_disks_in_use(virDomainPtr domain, rf_error **err);

/* 1 and the target's name, which the caller frees, if the domain has the disk `path` now; 0 if it has not. */
int rf_domain_attached_as(virDomainPtr domain, const char *path, char **ret_target, rf_error **err);

/* The capacities of all but the boot disk, in bytes; NULL if there is no other. The caller owns it. */
json_t *rf_domain_data_disk_sizes(virDomainPtr domain);

/* 1 if the guest's definition has this data disk, 0 if it has not or does not exist. */
int rf_guest_disk_defined(const struct rf_node_guest *guest, size_t index, rf_error **err);

/* Fails unless the guest has exactly the disks of its profile attached. */
int rf_guest_require_disks(const struct rf_node_guest *guest, rf_error **err);

/* Grows an image of the guest `name` to `bytes`, through its QEMU if that has it open. */
int rf_domain_grow_disk(rf_runner *runner, rf_libvirt *libvirt, const char *name, const char *path, uint64_t bytes,
                        rf_error **err);

/* The file or pool volume that a <source> names, which the caller frees; NULL for other devices. */
char *rf_disk_source_image(const xmlNode *source);

/* Makes a <source> and its disk name this file or block device. */
void rf_disk_source_set(xmlNode *source, const char *path, bool block);

/* Fails if the guest has more disks than its profile, in its definition or while it runs. An undefined one has none. */
int rf_guest_refuse_added_disks(const struct rf_node_guest *guest, rf_error **err);
