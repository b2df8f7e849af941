/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Corosync, its quorum device, SBD and Pacemaker on this node. They start only through rf_stack_start, never by
 * themselves at boot: the disks must be unlocked, the replicas prepared and the bundle current.
 */
#pragma once

#include "postinstall/ha/context.h"
#include "postinstall/ha/timers.h"
#include "postinstall/network/service.h"

#define RF_PACEMAKER_UNIT "pacemaker.service"

/* Whether any guest of the profile has `ha`. Pure. */
bool rf_ha_requested(const rf_profile *profile);

/* Whether the stack should run: a guest is replicated, or one asks for it and there are enough votes. Pure. */
bool rf_stack_wanted(const rf_profile *profile, const rf_cluster *cluster);

/* SBD's settings and the units' drop-ins. Pure; the caller clears the result. */
struct rf_service rf_stack_files(const char *node, const char *watchdog, const struct rf_timers *timers);

/* The timers that it was started with. */
const struct rf_timers *rf_stack_timers(void);

/* Configures and starts the stack, or has a running one follow a change of members, links or votes without a
 * restart. */
int rf_stack_start(const struct rf_ha *ha, rf_error **err);

/* Stops the stack on this node cleanly and keeps its configuration. Pacemaker first shuts down or hands over whatever
 * still runs here. Until *ret_lock is released, neither `cluster sync` nor a package's scripts can start the stack; the
 * first `cluster sync` after that does. Ask rf_protection_may_leave first. */
int rf_stack_pause(rf_runner *runner, struct rf_lock *ret_lock, rf_error **err);

/* Whether a process holds that lock. */
bool rf_stack_paused(void);

/* Stops Pacemaker, and then the rest and its configuration. With `together`, the rest waits for a later call that finds
 * Pacemaker stopped on all nodes: one that lost quorum before that would reset itself. */
int rf_stack_stop(rf_runner *runner, bool together, rf_error **err);
