/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The step that waits for a healthy guest. */
#pragma once

#include "postinstall/health/health.h"
#include "postinstall/health/status_ask.h"

/* Waits until every probe says ok, one after the other, for each of them up to the recipe's time (four times that without KVM; for the agent
 * as postinstall/health/silence.h counts it); each change is told as a progress event. A failure names the probe, its last words and the console's last
 * lines. Argument: rf_node_guest. Changes nothing in the guest and may be repeated. */
extern const struct rf_step_ops rf_step_health;

/* Which probes decide whether the step is done already. */
enum rf_well rf_health_scope(const struct rf_node_guest *guest);

/* What the step does, with an agent of the caller's choice: all of its probes; or, where a guest in use is to be told something
 * (rf_configure_owed), whether its agent answers. All are asked when it was told. */
int rf_health_come_up(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err);
