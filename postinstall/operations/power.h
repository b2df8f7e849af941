/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starting, shutting down and rebooting one guest, highly available or not. The caller holds the node lock and the
 * claim. */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Starts a provisioned guest with the steps that `apply` uses, and never creates or seeds a disk. Returns once the
 * guest runs, or, if an after-restore hook or an account change is pending, once it is healthy. Repeatable. */
int rf_guest_start(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

/* Waits up to five minutes until the guest is off, and never cuts its power. Repeatable. */
int rf_guest_shut_down(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

/* Both in turn, so that a changed definition takes effect. Refuses a guest that is off. */
int rf_guest_reboot(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

/* Shuts the guest down, and cuts its power after `seconds`, or after 20 seconds if its agent does not answer. */
int rf_guest_force_off(struct rf_step_env *env, const struct rf_node_guest *guest, unsigned seconds, rf_error **err);

/* Cuts its power at once. Repeatable. */
int rf_guest_cut_power(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);

/* The same for a guest that is no longer in the profile. */
int rf_removed_cut_power(const rf_node_model *model, const char *name, rf_error **err);

/* Shuts down a guest with `state: stopped`. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_stop;

/* Shuts down a guest that is not provisioned yet, so that it boots with a new seed. Argument: rf_node_guest. */
extern const struct rf_step_ops rf_step_reseed;
