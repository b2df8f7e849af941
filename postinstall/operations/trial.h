/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A trial: running copies of a guest and its domain controller, in a network of their own. The network and the guest's
 * copy are both named GUEST.trial. The copies' disks have no names, so their space returns when they are powered off.
 */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Fails unless a trial of the guest can start now. */
int rf_trial_check(const struct rf_node_guest *guest, rf_error **err);

/* Starts it from the exports in `directory`, which the caller removes afterwards. A failure leaves no trial. */
int rf_trial_start(rf_runner *runner, const struct rf_node_guest *guest, const char *directory, rf_error **err);

/* Discards the trial `name`, also one whose start was killed. Fails if there is none. */
int rf_trial_delete(rf_runner *runner, const rf_node_model *model, const char *name, rf_error **err);
