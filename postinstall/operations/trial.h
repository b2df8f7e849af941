/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A trial: running copies of a guest and its domain controller, in a network of their own. The network and the guest's
 * copy are both named GUEST.trial. The copies' disks have no names, so their space returns when they are powered off.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* Fails unless a trial of the guest can start now. One `from_backup` needs neither guest on this node. */
int rf_trial_check(const struct rf_node_guest *guest, bool from_backup, rf_error **err);

/* Fills `directory` like those exports, from the backup that `at` selects and the controller's of that time. It leaves
 * the thread in a mount namespace of its own. */
int rf_trial_download(struct rf_step_env *env, const struct rf_node_guest *guest, const char *at, const char *directory,
                      rf_error **err);

/* Starts it from the exports in `directory`, which the caller removes afterwards. A failure leaves no trial. */
int rf_trial_start(rf_runner *runner, const struct rf_node_guest *guest, const char *directory, rf_error **err);

/* Discards the trial `name`, also one whose start was killed. Fails if there is none. */
int rf_trial_delete(rf_runner *runner, const rf_node_model *model, const char *name, rf_error **err);
