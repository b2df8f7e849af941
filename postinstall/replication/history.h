/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What this node remembers about a guest's transfers, for the schedule, `status` and alerts:
 *   {"role", "peer", "since", "attempt", "lost", "failures", "failure": {"time", "message"}, "success": {"time", ...}}
 * A transfer counts as failed from its start until it has succeeded, so a killed one counts too.
 */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/node.h"

#include <time.h>

/* The history of the guest's present role and peer; an empty object if there is none. The caller owns it. */
json_t *rf_history_load(const struct rf_node_guest *guest);

/* Starts that history unless it exists. The wait for the first copy counts from here. */
int rf_history_ensure(const struct rf_node_guest *guest, rf_error **err);

/* Records the start of a transfer, and its end: the `error`, or else `success`. */
int rf_history_begin(const struct rf_node_guest *guest, rf_error **err);
void rf_history_end(const struct rf_node_guest *guest, const json_t *success, const rf_error *error);

/* Records that the standby no longer has the copy that it acknowledged, which makes a transfer due. */
int rf_history_note_loss(const struct rf_node_guest *guest, rf_error **err);

/* Whether the standby's last acknowledged point is of this lineage and its present epoch. */
bool rf_history_has_sent(const struct rf_node_guest *guest, struct rf_lineage lineage);

/* Whether a source with this history should start a transfer. Pure. */
bool rf_history_due(const json_t *history, unsigned interval, time_t now);

/* The guests that have any history, as the keys of an object that the caller owns, and deleting one. */
json_t *rf_history_names(const rf_node_model *model);
int rf_history_remove(const rf_node_model *model, const char *name, rf_error **err);
