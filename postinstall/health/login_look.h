/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Can people log in, as the node's watch asks it: with the probes that have a password. Once an hour, and after a miss again when a directory has
 * forgotten the wrong password of the last time (the recipe's: after 15 minutes), so that looking alone never locks an account for good. A timer of its
 * own (richtfest-logins.timer) asks, and the watch's look knows what was found the last time: a login may hang for minutes, and a guest that has died must
 * not wait for that.
 */
#pragma once

#include "postinstall/health/status_ask.h"
#include "postinstall/model/node.h"

/* RF_ASK_LOGINS when it is this guest's turn, else RF_ASK_NOTHING. */
enum rf_ask rf_login_turn(const struct rf_node_guest *guest);

/* Asks all whose turn it is, side by side, and remembers what they say. Blocks for minutes where a login hangs. */
void rf_login_look(const rf_node_model *model);

/* Takes what a look has found (an array of rf_status_ask), and remembers what it says of logins in the guest's state. What is wrong with them, where two turns in a
 * row have found that: "login of a user: …"; else NULL. The caller frees it. `others_well`: a login that fails where nothing else answers is no miss of
 * its own. */
char *rf_login_wrong(const struct rf_node_guest *guest, const json_t *probes, bool others_well);

/* The first thing that is wrong among the probes that log in, or among the others: "web: status 502"; NULL: nothing. The caller frees it. */
char *rf_login_first_wrong(const struct rf_node_guest *guest, const json_t *probes, bool logins);
