/* SPDX-License-Identifier: GPL-3.0-or-later */
/* After an external snapshot, as Cockpit takes by default, a guest writes to overlays and no longer to its images. */
#pragma once

#include "postinstall/model/node.h"

/* Fails, with the remedy, if guest `name` has such a snapshot or boots from another file than its image. A guest
 * that is not defined has neither. */
int rf_overlay_refuse(const rf_node_model *model, const char *name, rf_error **err);
