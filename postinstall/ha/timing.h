/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Changing cluster.timing on a running cluster. SBD cannot change its timeout, so a node keeps the timers that its
 * stack started with. Pacemaker's wait, which all nodes share, must cover the slowest: it is raised first and lowered
 * last. While it is low, the bundle's setting RF_TIMING_SHORT_WAIT makes every node start with the short timers.
 */
#pragma once

#include "postinstall/ha/context.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/timers.h"

#define RF_TIMING_SHORT_WAIT "ha_short_wait"

/* The timers for a stack that starts now. Pure. */
const struct rf_timers *rf_timing_at_start(const rf_profile *profile, const rf_cluster *cluster);

/* On the leader: the wait in seconds that the CIB may have now. */
unsigned rf_timing_wait(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker);

/* On the leader, once the CIB has that wait: lets the nodes start with the long timers again if the profile says so. */
int rf_timing_release(const struct rf_ha *ha, rf_error **err);
