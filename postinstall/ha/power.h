/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeping a highly available guest off, and starting it again. All run on the guest's host, under the node lock. */
#pragma once

#include "postinstall/ha/context.h"

/* Shuts the guest down, without ever cutting its power, and then merges `change` (consumed) into guests.NAME.ha, which
 * must make the replica `stopped`. Returns once Pacemaker has taken note. If the guest does not shut down within
 * `seconds`, nothing is recorded. */
int rf_ha_stop(struct rf_ha *ha, const char *name, json_t *change, unsigned seconds, rf_error **err);

/* `guest shutdown`: the guest stays off until an administrator starts it. */
int rf_ha_shut_down(const rf_node_model *model, rf_runner *runner, const char *name, unsigned seconds, rf_error **err);

/* `guest start`. Waits until the guest runs. */
int rf_ha_start(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

/* `guest reboot` of a guest that runs on this node. If it is interrupted, Pacemaker starts the guest. */
int rf_ha_reboot(struct rf_step_env *env, const struct rf_node_guest *guest, unsigned seconds, rf_error **err);

/* The two functions below in turn, for a guest that Pacemaker keeps off. The caller holds its claim. */
int rf_ha_switch_on(struct rf_ha *ha, const struct rf_node_guest *guest, const struct rf_replica *replica,
                    rf_error **err);

/* Publishes the guest's record and has Pacemaker run the guest, whatever has kept it off. */
int rf_ha_activate(struct rf_ha *ha, const struct rf_replica *replica, rf_error **err);

/* Waits until the guest runs on this node. */
int rf_ha_wait_started(rf_libvirt *libvirt, const char *name, rf_error **err);
