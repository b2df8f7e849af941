/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The one way to take a cluster member out of service, for a reboot, the cluster stack's packages or a network change:
 * take the turn, check that the others keep quorum, move the HA guests and the front role away, and stop the stack.
 * The turn is passed on when the node has recovered. If the process dies or the node reboots, richtfest-rejoin.service
 * does that. On a standalone node nothing is checked or moved.
 */
#pragma once

#include "base/core/lock.h"
#include "base/run/step.h"
#include "profiles/schema/profile.h"

struct rf_leave {
    const rf_profile *profile;
    struct rf_step_env *env;
    const char *command;       /* "richtfest reboot" */
    struct rf_lock *node_lock; /* held by the caller, and released while guests move */
    bool force;                /* go on without the turn */
    /* private */
    struct rf_lock running, pause;
    bool has_turn, out;
};

/* Whether other members rely on what runs here: Pacemaker or Ceph. */
bool rf_leave_needed(void);

/* Whether Ceph has agreed to do without this node, which still has the turn. */
bool rf_leave_ceph_held(void);

/* RF_BAD_MACHINE from the functions below means "not now": the node is still in service. */

/* Takes only the turn, for work that guests do not notice. Repeatable. */
int rf_leave_take_turn(struct rf_leave *leave, rf_error **err);

/* The whole procedure. With `insist`, a failed check or move is only a warning. Repeatable. */
int rf_leave(struct rf_leave *leave, bool insist, rf_error **err);

/* Keeps a stack that does not run from starting, until the return. Fails if it runs. */
int rf_leave_keep_stopped(struct rf_leave *leave, rf_error **err);

/* Reboots the node, which keeps the turn until it is back. */
int rf_leave_reboot(struct rf_leave *leave, rf_error **err);

/* Lets the stack start again and passes the turn on, if this node has it. With `wait`, a node that was out of service
 * has some minutes to recover, and the node lock is released. A failure says what the other members still wait for. */
int rf_leave_return(struct rf_leave *leave, bool wait, rf_error **err);

/* Lets the stack start again, and leaves the turn to richtfest-rejoin.service. Repeatable. */
void rf_leave_clear(struct rf_leave *leave);
#define rf_autoleave RF_CLEANUP(rf_leave_clear)

/* For that service: waits for a running procedure, then tries once to pass the turn on. */
int rf_rejoin(const rf_profile *profile, rf_runner *runner, rf_error **err);

/* Whether rf_leave_reboot has just been called, by any process. */
bool rf_leave_rebooting(void);
