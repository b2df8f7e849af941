/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What making a guest highly available costs, for the plan. */
#pragma once

#include "postinstall/model/node.h"

/* "Replicate the disks of crm to a second node (1.2 TiB on each); this shuts the guest down once for about ...". Uses
 * the sizes of the image files, or the profile's as an upper limit while they do not exist. The caller frees it. */
char *rf_ha_enable_title(const struct rf_node_guest *guest);
