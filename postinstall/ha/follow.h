/* SPDX-License-Identifier: GPL-3.0-or-later */
/* After Pacemaker has moved something, the bundle follows: the leader, each guest's placement and its records. */
#pragma once

#include "postinstall/ha/context.h"

/* Records what runs on this node, and undefines guests that have left it. Needs no node lock. */
int rf_ha_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

/* Shares a replicated guest's definition and snapshot metadata now. Does nothing for other guests. */
int rf_ha_publish(const rf_node_model *model, rf_runner *runner, const char *name, rf_error **err);

/* Sends the state of a highly available guest, with the record of its operation, to the other nodes now, so that it
 * outlasts this node. If that fails, the next `cluster sync` does it. */
void rf_ha_share_state(const rf_node_model *model, const char *name);

/* The same before an operation changes the disks in place. For a guest in a shared pool, a failure is an error. */
int rf_ha_announce(const rf_node_model *model, const char *name, rf_error **err);
