/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest that this program made and that the profile no longer has: it is shut down, does not start with the node any more, and is
 * kept as it is. Only `richtfest guest delete` removes it.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

/* In the guest's state, from then until it runs for the profile again: it was the node that shut it down, and no person. Holds libvirt's number of
 * the machine that was told to, which is another one after each start, and is as old as the last call. */
#define RF_RETIRED_FILE "retired"

/* Asks the guest to shut down and waits; never pulls its plug. Argument: rf_node_retired. Repeatable. */
extern const struct rf_step_ops rf_step_retire;

/* For a guest that is in the profile again: where the node has told this very machine to shut down, and it may still do so, waits until it is off; for
 * minutes at most. 0: it is off, or runs on. -1 and *err: libvirt could not say. Changes nothing. */
int rf_retire_outlast(struct rf_step_env *env, const struct rf_node_guest *guest, virDomainPtr domain, rf_error **err);

/* It runs for the profile: who shuts it down from now on is a person. */
void rf_retire_forget(const struct rf_node_guest *guest);

/* Is this domain one that this program made? */
bool rf_domain_ours(virDomainPtr domain);
