/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Giving up an interrupted operation. */
#pragma once

#include "postinstall/model/node.h"

/* Removes the guest's operation record, a restore's partial download and the alert about a failed move. No disk
 * changes. Returns what that leaves, as lines that the caller frees. The caller holds the guest's claim. */
char *rf_guest_abandon(const rf_node_model *model, const char *name, rf_error **err);
