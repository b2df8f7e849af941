/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From a profile to the bundle: founding a cluster, and publishing shared sections and placement. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* The merge patch that makes the bundle match the model's profile; empty if it does. The caller owns it. Pure. */
json_t *rf_publish_patch(const rf_node_model *model);

/* The same with the changes of the sections that this node follows (sections.h). */
json_t *rf_publish_changes(const rf_node_model *model);

/* On a member: has the leader store such a patch, which needs a majority. */
int rf_cluster_publish(const rf_node_model *model, rf_runner *runner, const json_t *patch, rf_error **err);

/* On the founder: writes the first bundle, in which this node hosts the guests that it has. Refuses if another
 * listed node already belongs to a cluster. */
int rf_cluster_found(const rf_node_model *model, rf_runner *runner, rf_error **err);
