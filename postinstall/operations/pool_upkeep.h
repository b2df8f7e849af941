/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What monitoring does for the guests in further pools. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Resumes those that a full pool or volume has paused once there is space, ends what a killed export has left, and
 * purges the OSDs that Ceph no longer needs. */
void rf_pool_upkeep(const rf_node_model *model);

/* The hook of `cluster sync`. Restores this node's access to shared LUNs, and resumes the guests that waited for it. */
int rf_pool_resume_fenced(const rf_node_model *model, struct rf_step_env *env, rf_error **err);
