/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Work that `richtfest cluster sync` does every minute and after each change of the bundle, without the node lock. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

typedef int rf_sync_hook(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

/* Ends with NULL. A hook that fails does not stop the others. */
extern rf_sync_hook *const rf_sync_hooks[];
