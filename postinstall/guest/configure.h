/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guest that was set up learns what has changed since: settings, a renewed certificate, new accounts' passwords, its recipe's programs
 * (postinstall/guest/programs.h). Its recipe's `configure` is run through the guest agent with the guest's description on standard input.
 */
#pragma once

#include "base/core/digest.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* Of the guest's description without what is issued for it (secrets, certificates: they are looked at by themselves). Pure. */
void rf_configure_digest(const struct rf_node_guest *guest, char ret_hex[RF_SHA256_HEX]);

/* Are the programs with that digest (or NULL) those that this machine has for the guest? Also where it has none. */
bool rf_configure_programs(const struct rf_node_guest *guest, const char *known);

/* Is it in use, and is there something to tell it? Then its health is asked for when it was told: what is wrong with it may be just what is mended by that, a setting, a
 * password that its directory no longer takes, a certificate, its programs. */
bool rf_configure_owed(const struct rf_node_guest *guest);

/* Remembers that the guest has this description in its seed; and, once it has settled, that it has put it into practice. */
int rf_configure_seeded(const struct rf_node_guest *guest, rf_error **err);
int rf_configure_settled(const struct rf_node_guest *guest, rf_error **err);

/* Whether the recipe has `configure`, and the guest's description has changed since its seed was written. */
bool rf_configure_seed_outdated(const struct rf_node_guest *guest);

/* The revision of a seed that is written now: 0 for the first, and one more for each that replaces an outdated one. */
unsigned rf_configure_seed_revision(const struct rf_node_guest *guest);

/* Argument: rf_node_guest, one that has settled and whose recipe can. Afterwards every probe must say ok again. A kill before the end
 * makes the next run do it again. */
extern const struct rf_step_ops rf_step_guest_configure;

/* The doing, with an agent of the caller's choice (tests). Where newer programs fail in the guest it gets the former ones back, is told by those, and *err says
 * so; RF_REC_REFUSED is written. */
int rf_configure_run(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err);

/* Whether changed settings or programs wait for the end of a live restore, during which no snapshot can protect the
 * guest. The reconfiguration that follows every restore does not wait, and neither do new passwords alone. */
bool rf_configure_postponed(const struct rf_node_guest *guest);
