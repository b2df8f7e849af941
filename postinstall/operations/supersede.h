/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a restore or import asks before it gives a guest other disks, and the history that those begin. */
#pragma once

#include "postinstall/recovery/rule.h"

/* Refuses (RF_BAD_MACHINE) if the guest's disks cannot be kept in a readable form, or if other data of the guest may
 * have writes that `incoming` lacks. With `discard_newer` it prints what is given up instead. */
int rf_guest_may_supersede(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_incoming *incoming, bool discard_newer, rf_error **err);

/* The same for the unattended restore of a rebuilt node, which asks only its own pools. */
int rf_guest_may_rebuild(struct rf_step_env *env, const struct rf_node_guest *guest, const struct rf_incoming *incoming,
                         bool discard_newer, rf_error **err);

/* False if the guest may have failed over without this node's knowledge. Asks the other members. */
bool rf_guest_surely_here(rf_runner *runner, const struct rf_node_guest *guest);

/* The fork after `latest` for disks of `lineage`, with the data of the time `from`, in place of lost, damaged or other
 * ones. It begins a term if that lineage comes from a host that may live on, and the guest is surely here. */
struct rf_fork rf_guest_next_fork(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage,
                                  struct rf_fork latest, time_t from);

/* The same in place of intact disks. It is `latest` unless the guest is replicated: the copy may be all that is left
 * from before the guest's contents were ruined, and a new epoch makes the standby keep it. */
struct rf_fork rf_guest_fork_for_copy(const struct rf_node_guest *guest, struct rf_fork latest, time_t from);
