/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Asks guests for their condition and records it. The records are kept outside the guests' state directories: they
 * change with every check, which would create a new cluster bundle each time, and must outlast a restore.
 */
#pragma once

#include "postinstall/model/node.h"
#include "postinstall/probe/agent.h"

#include <time.h>

/* {"born", "filesystems": [{"mount", "size", "free"}], "asked": EPOCH, "report": what `guest-health condition` printed,
 * "remembered": its member "remember"}, or NULL. It may describe an earlier disk of the guest. The caller owns it. */
json_t *rf_condition_load(const struct rf_node_guest *guest);

/* Whether the record describes the guest's present disk. */
bool rf_condition_is_current(const struct rf_node_guest *guest, const json_t *record);

/* Queries the file systems. Runs the guest's own report if `thorough`, else hourly and while it shows a problem.
 * Whatever the guest does not answer keeps its recorded value. */
void rf_condition_check(const struct rf_node_guest *guest, rf_agent *agent, bool thorough, time_t now);

/* Checks all running, provisioned guests of this node concurrently. */
void rf_condition_check_all(const rf_node_model *model);

/* Removes the record of a deleted guest. Repeatable. */
int rf_condition_remove(const rf_node_model *model, const char *name, rf_error **err);
