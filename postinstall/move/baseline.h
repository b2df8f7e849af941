/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tells the cluster which guests this node can run: its CPU and machine type, and its bridges. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Records the node's bridges (postinstall/model/bridges.h), adds it to its group (postinstall/libvirt/platform.h) and
 * lowers the group's platform if necessary. Changes nothing while these stay the same. A model that was built earlier
 * does not show the result. */
int rf_baseline_record(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
