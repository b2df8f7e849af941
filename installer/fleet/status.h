/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A row for each node, as in docs/reference/fleet.md. Nodes are not trusted: a row's texts are short and printable. */
#pragma once

#include "installer/fleet/inventory.h"

/* Asks the node and replaces its row. Thread-safe for different nodes. */
void rf_fleet_ask(const struct rf_fleet *fleet, struct rf_fleet_node *node);

/* Also adds a failed node for each cluster member that the profiles lack. */
void rf_fleet_ask_all(struct rf_fleet *fleet);

/* Whether the row has this "state": "failed" (no credible answer), "unhealthy", "warning" or "healthy". */
bool rf_fleet_row_is(const json_t *row, const char *state);

/* The message of its first problem, or NULL. */
const char *rf_fleet_row_problem(const json_t *row);

/* The rows, worst first. The caller owns the array. */
json_t *rf_fleet_rows(const struct rf_fleet *fleet);

/* The message of a problem that stops a rollout and that `before` lacks, borrowed from `after`; or NULL. Pure. */
const char *rf_fleet_row_worse(const json_t *before, const json_t *after);

/* The message of the row's problem with this key, or NULL. Borrowed. */
const char *rf_fleet_row_alert(const json_t *row, const char *key);

/* Whether the node has reported that it is a member whose backup repository is not its cluster's. */
bool rf_fleet_has_own_repository(const struct rf_fleet_node *node);

/* Prints the new problems that rf_fleet_row_worse tolerates: guests that wait for their system. */
void rf_fleet_row_warn(const json_t *before, const json_t *after);
