/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writes the disks of a vzdump backup into qcow2 images, in one pass and in bounded memory. */
#pragma once

#include "postinstall/import/appliance.h"
#include "postinstall/model/node.h"

/* Creates and flushes an image at each of `paths`, which the caller removes after a failure. The amount of data is not
 * known in advance, so it fails once a pool has only its reserve left. Shows progress on a terminal. */
int rf_vzdump_unpack(rf_runner *runner, const rf_node_model *model, const struct rf_appliance *appliance,
                     char *const *paths, rf_error **err);
