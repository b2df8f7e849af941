/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The programs of a guest's recipe, /usr/lib/richtfest: its own (files/usr/lib/richtfest) and what all recipes share. A guest gets them with its image;
 * when the node has others since, because another root was deployed or the recipe was changed, `configure` brings them before it is run
 * (postinstall/guest/configure.h). What else is in `files/` stays as the guest has it: people may have changed it there.
 */
#pragma once

#include "base/core/digest.h"
#include "base/run/step.h"
#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

/* Of those that this machine has for the guest; empty where it has none (a plan that is made elsewhere): then nobody can say that the guest's are old. */
void rf_programs_digest(const struct rf_node_guest *guest, char ret_hex[RF_SHA256_HEX]);

/* Puts them into the running guest, all at once; what is the same there is not written. The former ones stay beside them until one of the two below. Nothing
 * where this machine has none. May be repeated, also after a kill: the former ones are always those that have worked last. */
int rf_programs_bring(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                      rf_error **err);

/* They have worked; or they have not, and the former ones take their place again. Nothing where there are no former ones. Repeatable. */
int rf_programs_keep(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                     rf_error **err);
int rf_programs_back(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                     rf_error **err);

/* What such a file says of programs that are not tried again: their digest, the caller frees it. NULL: none. */
char *rf_programs_refused(const char *root, const char *name);

/* Notes that those which this machine has now have failed once more. *ret_again: they are tried again, as it may have been the moment. */
int rf_programs_refuse(const struct rf_node_guest *guest, const rf_error *why, bool *ret_again, rf_error **err);

/* Forgets that; absent is fine. */
int rf_programs_taken(const struct rf_node_guest *guest, rf_error **err);
