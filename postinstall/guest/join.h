/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes a worker join its manager through the recipe's `join` hook; see docs/reference/recipe.md. */
#pragma once

#include "base/run/step.h"

/* Passes the manager's invitation to the worker. The invitation is a secret, and is neither stored nor logged. Also
 * repairs a membership that a restore or a new manager has lost. Argument: the worker's rf_node_guest. */
extern const struct rf_step_ops rf_step_worker;
