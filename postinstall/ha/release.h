/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Takes a guest out of high availability because its disks are about to be replaced or deleted. That works on its host
 * while the guest is kept off, and on either of its nodes if no replica is usable. Ordinary guests are left alone.
 */
#pragma once

#include "postinstall/ha/context.h"

/* Fails, with the remedy, unless the guest can be released on this node now. */
int rf_ha_may_release(const rf_node_model *model, const char *name, rf_error **err);

/* Under the node lock: makes the guest an ordinary one on this node. `model` does not show that.
 * If `ret_kept` is set, no data is given up: usable replicas become the guest's image files, and a node whose replica
 * may be complete keeps its storage. *ret_kept then names that storage for the administrator; the caller frees it. */
int rf_ha_release(const rf_node_model *model, const char *name, char **ret_kept, rf_error **err);
