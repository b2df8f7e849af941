/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Guests that stop being well while nobody asks: the node looks every few minutes (richtfest-watch.timer). */
#pragma once

#include "postinstall/model/node.h"

#define RF_OUTAGE_LOOKS 2 /* a guest that is not well so many times in a row is one that somebody must be told of */

/* What one look at a guest means for who is told. */
enum rf_outage { RF_OUTAGE_NO_NEWS, RF_OUTAGE_BEGUN, RF_OUTAGE_OVER };

/* Notes one look in the guest's state. `at_once`: this is no miss that may pass by itself. What is news stays so until rf_outage_told. */
enum rf_outage rf_outage_note(const struct rf_node_guest *guest, bool well, bool at_once);

/* Asks what the node can ask by itself, without a program in the guest: of every guest that is settled, side by side. Whether people can log in is
 * known from before (postinstall/health/login_look.h). Remembers it (postinstall/health/probe_record.h) and changes nothing. Blocks for up to ten seconds a probe.
 * An array with, for each guest of the model, {"well": true} or {"well": false, "words", "died": true where its QEMU has ended by itself}, or null for one
 * that is still being made, or could not be asked; where libvirt does not answer at all, nobody is well. The caller owns it. */
json_t *rf_outage_look(const rf_node_model *model);

/* The same where somebody changes the node, which may take hours: only of guests whose QEMU has ended by itself, because no change does that; null for all
 * others. Asks libvirt alone. */
json_t *rf_outage_look_dead(const rf_node_model *model);

/* What is to be told of it: an array of {"guest", "over": BOOL, "message"}; empty where nothing has changed. A guest whose QEMU has ended by itself is started
 * again by who is `alone`, holding the node's lock; one that was shut down is not. Killed before rf_outage_told, the next look says it again. The caller
 * owns it. */
json_t *rf_outage_judge(const rf_node_model *model, const json_t *looks, bool alone);

/* The news of rf_outage_judge are on their way, and no news any more. */
void rf_outage_told(const rf_node_model *model, const json_t *news);

/* "NAME is unhealthy: ..." while an outage is being reported, else NULL. The caller frees it. */
char *rf_outage_message(const struct rf_node_guest *guest);
