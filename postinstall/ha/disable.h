/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Ways out of high availability. All run on the guest's host, under the node lock. */
#pragma once

#include "postinstall/ha/context.h"

/* Copies the disks back to image files, with one shutdown, and releases the replicas. Repeatable. */
int rf_ha_disable(struct rf_ha *ha, const char *name, rf_error **err);

/* Its first half, for a replica that is primary here: the guest is then an ordinary one, and off. Follow it with
 * rf_ha_converge. */
int rf_ha_copy_back(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err);

/* The space that this needs in the pool. Fails if the replica is not primary, or one of its images does not open. */
int rf_ha_image_bytes(rf_runner *runner, const struct rf_replica *replica, uint64_t *ret_bytes, rf_error **err);

/* Declares this node's replica current although its peer, which must be down, may have later writes. */
int rf_ha_promote(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);
