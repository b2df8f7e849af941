/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Is a guest healthy? Its recipe's probes, asked once or until all say yes. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* Asks every probe once (each bounded by its own time and by `seconds_max`, 0: no further bound). An array of
 * {"probe", "state": ok|waiting|broken, "words"}; the caller owns it. Never holds a secret. */
json_t *rf_health_ask(const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds_max);

/* Are there as many as there are probes, at least one, and do all of them say ok? */
bool rf_health_all_ok(const json_t *results, size_t probes);

/* What was recorded when the guest became healthy: {"since": time, "probes": […]}, or NULL. The caller owns it. */
json_t *rf_health_recorded(const struct rf_node_guest *guest);

/* The end of the guest's serial console, readable and bounded; the caller frees it. */
char *rf_console_tail(const struct rf_node_guest *guest);

/* Emits a progress event before the guest's probe number `index` runs, if that probe may take long. */
void rf_health_announce(struct rf_step_env *env, const struct rf_node_guest *guest, size_t index);

/* The waiting itself, with an agent of the caller's choice. */
int rf_health_wait(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err);

/* Waits only until the guest agent answers. Records nothing. */
int rf_health_wait_agent(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err);
