/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Point-in-time copies of a running domain's disks, which share their blocks with the originals. */
#pragma once

#include "base/core/json.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/probe/agent.h"

/* Pauses the domain once and clones `disks` (from rf_domain_disks, each with a path) into nameless files in
 * `directory`, or in a disk's own pool. `ret_clones` gets a descriptor or -1 for each; the caller closes them,
 * also after a failure. */
int rf_domain_clone_disks(virDomainPtr domain, rf_agent *agent, const json_t *disks, const char *directory,
                          int *ret_clones, rf_error **err);

/* False if the directory's file system has no reflinks. Other failures are left to the cloning, which reports them. */
bool rf_clone_supported(const char *directory);
