/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The node's part of the plan while its secrets are locked (base/core/private.h). */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* The one step in the place of all that need them: whether a CA, a key or a guest was ever made can't be seen then. Not done until the volume is there; it
 * makes nothing, and says what to do. Argument: rf_node_model. */
void rf_locked_plan_add(const rf_node_model *model, rf_plan *plan);

extern const struct rf_step_ops rf_step_locked;
