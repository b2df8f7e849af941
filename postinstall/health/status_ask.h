/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Guests' probes as `richtfest status` asks them: each once, with a person waiting; and as the node's watch does. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* How many seconds this probe gets: what the node asks by itself is answered at once or not at all; a program in the guest (a desktop on a
 * disk that was asleep) gets up to three minutes (longer on an emulated processor), unless the guest's agent is mute. Pure. */
unsigned rf_status_seconds(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, bool mute);

/* Which of a guest's probes are asked. */
enum rf_ask {
    RF_ASK_NOTHING,
    RF_ASK_BY_NODE, /* what the node asks by itself, without a program in the guest */
    RF_ASK_LOGINS,  /* those, and the programs that log in as a user would */
    RF_ASK_ALL,
};

/* Is it a program in the guest that gets a password? Pure. */
bool rf_status_logs_in(const struct rf_recipe_probe *probe);

/* Whether `which` includes this probe. Pure. */
bool rf_status_selects(const struct rf_recipe_probe *probe, enum rf_ask which);

/* Has its recipe any that would be asked so? Pure. */
bool rf_status_asks(const struct rf_node_guest *guest, enum rf_ask which);

/* Asks them once, in order, and remembers what each says (postinstall/health/probe_record.h): an array as rf_health_ask returns it. Blocks for up to the sum of
 * their seconds. The caller owns it. */
json_t *rf_status_ask(const struct rf_node_guest *guest, rf_agent *agent, enum rf_ask which);

/* Which probes rf_status_well runs. */
enum rf_well {
    RF_WELL_AGENT,   /* only that of the guest agent */
    RF_WELL_CHANGED, /* all but the logins whose last result still holds (postinstall/health/login_pass.h) */
    RF_WELL_ALL,
};

/* Does the guest say ok to all of them? They are asked in order, with the time that a person gives them, and none behind the first that is not ok: who is dead
 * is known for that after seconds. Emits progress events. The recorded result of a skipped probe keeps its time. */
bool rf_status_well(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, enum rf_well which);

/* Asks every guest that runs, side by side, what `which` says of it. An array with one of rf_status_ask for each guest of the model, empty for one that does
 * not run, or of which libvirt can't say it. The caller owns it. */
json_t *rf_status_ask_all(const rf_node_model *model, enum rf_ask (*which)(const struct rf_node_guest *));
