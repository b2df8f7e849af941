/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A member's part in the recovery of a whole cluster (postinstall/cluster/recovery.h). */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Marks the guests that the recovery has placed on this node for the step `restore`, and records that they are no
 * longer lost. Repeatable. */
int rf_recover_guests(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
