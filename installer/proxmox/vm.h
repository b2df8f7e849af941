/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The command that creates a profile's node as a VM on Proxmox VE; see qm(1). */
#pragma once

#include "base/core/problem.h"
#include "profiles/schema/profile.h"

#include <jansson.h>

/* Names on the Proxmox host. `id` may be NULL. */
struct rf_proxmox_host {
    const char *storage, *bridge, *iso, *id;
};

/* The options of `qm create` as {NAME: VALUE}, which the caller owns. Adds a problem for whatever such a VM cannot give
 * the profile. Pure. */
json_t *rf_proxmox_vm(const rf_profile *profile, const struct rf_proxmox_host *host, rf_problems *problems);
