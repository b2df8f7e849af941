/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Moves a guest's disks from their image files onto two replicas, with one shutdown. */
#pragma once

#include "postinstall/ha/context.h"

/* On the guest's host, under the node lock; resumes after an interruption at any point. `peer` gets the second replica
 * unless one is recorded. If it fails before the copy is complete, the guest runs from its files again. */
int rf_ha_enable(struct rf_ha *ha, const struct rf_node_guest *guest, const char *peer, rf_error **err);

/* Whether the copy is complete and the boot disk's file has been set aside, so that enabling can only go forward. */
bool rf_ha_copied(const char *root, const struct rf_replica *replica);
