/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the cluster's CPU baseline and machine type (postinstall/libvirt/platform.h) runnable on this node. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Adds this node to its group and lowers the group's platform if necessary. Changes nothing while the node's CPU and
 * QEMU stay the same. A model that was built earlier does not show the result. */
int rf_baseline_record(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
