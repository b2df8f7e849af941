/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The pool of guests' disk images: a directory on the data volume, known to libvirt, so that Cockpit shows it. */
#pragma once

#include "base/run/step.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/node.h"
#include "postinstall/storage/pool.h"

/* Pure. The caller frees the document. */
xmlDoc *rf_pool_xml(const rf_node_model *model);

/* Makes the directory, defines, starts and autostarts the pool. A pool that somebody else has defined on the same directory
 * is used as it is: libvirt allows only one. Argument: rf_node_model. Repeatable. */
extern const struct rf_step_ops rf_step_pool;

/* Is the volume that holds the guests there? RF_FAILED where /etc/fstab gives the pool's directory a file system of its own and none is mounted on it: what
 * is there then is the root's, and guests whose disks can't be seen must not be taken for new ones. 0 on a node that has no such line. Reads
 * only; does not wait for the volume. */
int rf_pool_there(const rf_node_model *model, rf_error **err);

/* Adds the step that replaces everything that needs libvirt while the volume is missing. It fails with cause and
 * remedy in a lane of its own, so disk repairs in the same plan still run. */
void rf_pool_unmounted_plan_add(const rf_node_model *model, rf_plan *plan);

/* Makes libvirt look at the directory again; failures do not matter. */
void rf_pool_refresh(const rf_node_model *model);

/* May a disk be made for it, or anything that goes before one? RF_FAILED where the guests' volume is not mounted (postinstall/libvirt/pool.h), or where a guest
 * that has settled has lost its disk: it is never made anew by itself, since its secrets and what the node knows of it would go. Reads only. */
int rf_disk_may(const struct rf_node_guest *guest, rf_error **err);
