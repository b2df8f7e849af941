/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes to a guest's size that were made past the profile, in Cockpit's machines page or with virsh. */
#pragma once

#include "postinstall/libvirt/libvirt.h"
#include "postinstall/model/node.h"

/* {"digest", "cores", "memory"} of the stored definition; NULL unless Richtfest made it. The caller owns it. */
json_t *rf_domain_size(virDomainPtr domain);

/* The keys of the guest's profile entry whose values differ in `actual`, which has the keys above:
 * {"memory": {"actual": "512 MiB", "profile": "245 MiB"}}. NULL if there is none, or if the definition is from
 * another version of that entry. The caller owns it. */
json_t *rf_guest_drift(const struct rf_node_guest *guest, const json_t *actual);

/* The same for the present definition, with "state" if a stopped guest runs. It does not wait for libvirt. */
json_t *rf_guest_drift_now(const struct rf_node_guest *guest);

/* "memory=512MiB cores=2": the words with which `guest set` adopts a drift. The caller frees it. */
char *rf_drift_arguments(const json_t *drift);
