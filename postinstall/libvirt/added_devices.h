/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Devices that an administrator has added to a guest with Cockpit or virsh. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"

/* Copies the host's USB and PCI devices from the definition `xml`, which may be NULL, into the `next` one. Returns a
 * sentence that names the other added devices, which `next` lacks, or NULL; the caller frees it. */
char *rf_added_devices_keep(const struct rf_node_guest *guest, const char *xml, xmlDoc *next);

/* The added and optional devices, also hot-plugged ones, as a set of descriptions. Empty for NULL. Free it. */
json_t *rf_added_devices(const struct rf_node_guest *guest, virDomainPtr domain);

/* The same without the host's and hot-plugged devices, which a new definition keeps. */
json_t *rf_added_devices_at_risk(virDomainPtr domain);

/* A list of those `devices` that the profile does not give the guest, or NULL. The caller frees it. */
char *rf_added_devices_dropped(const struct rf_node_guest *guest, const json_t *devices);

/* The same for all devices that the guest has now. */
char *rf_added_devices_list(const struct rf_node_guest *guest);

/* A sentence that names those of `before` that `domain`, which may be NULL, lacks; or NULL. The caller frees it. */
char *rf_added_devices_lost(const struct rf_node_guest *guest, const json_t *before, virDomainPtr domain);

/* The guest whose definition `xml` was copied, as by virt-clone, if its name is not `name`; else NULL. Free it. */
char *rf_domain_original(const char *name, const char *xml);
