/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The workstation's side of signed requests: a task for each node, and one signature for all. */
#pragma once

#include "installer/fleet/inventory.h"
#include "installer/fleet/request.h"
#include "profiles/schema/profile.h"

enum rf_task_state { RF_TASK_UNTOUCHED, RF_TASK_UNCHANGED, RF_TASK_DONE, RF_TASK_SKIPPED, RF_TASK_FAILED };

struct rf_fleet_task {
    struct rf_fleet_node *node;
    enum rf_task_state state;
    struct rf_fleet_request request;            /* without an action, the node gets none */
    char *payload;                              /* or NULL */
    rf_profile *source;                         /* of the payload, for the positions in the node's messages; or NULL */
    void (*line)(void *data, const char *line); /* gets the output in place of `output`; or NULL */
    void *data;
    char *output, *failure;
    bool refused; /* the node has declined the last request, or its command has */
};

/* Set the members up to `changes`, then call rf_fleet_batch_open. */
struct rf_fleet_batch {
    struct rf_fleet *fleet;
    const char *iso;                       /* the payload, or NULL */
    unsigned patience;                     /* seconds for a node to return, and to be as healthy as before */
    unsigned read_seconds, change_seconds; /* for one node's command */
    bool changes;                          /* commands may take hours, and their output is printed on standard error */
    struct rf_fleet_task *tasks;           /* in the order of the fleet's nodes */
    char *list, *signature;
};

/* The nodes must have been asked. Those that did not answer or accept no requests start as failed. */
void rf_fleet_batch_open(struct rf_fleet_batch *batch);
void rf_fleet_batch_close(struct rf_fleet_batch *batch);
#define rf_autobatch RF_CLEANUP(rf_fleet_batch_close)

/* Sets the state and a printable `failure`. */
void rf_fleet_task_fail(struct rf_fleet_task *task, const char *format, ...) RF_PRINTF(2, 3);

/* Gives each untouched task a new request, and signs them. An action with a text payload is only for tasks that have one. */
int rf_fleet_batch_sign(struct rf_fleet_batch *batch, const char *action, rf_error **err);

/* Sends the request, again after a lost connection or a reboot, until it has a result. Sets `output`, and on a failure
 * the state. Returns whether the command succeeded. Thread-safe for different tasks. */
bool rf_fleet_task_send(const struct rf_fleet_batch *batch, struct rf_fleet_task *task);

/* Signs and sends an action to all nodes at once. The tasks that succeed stay untouched. */
int rf_fleet_batch_run(struct rf_fleet_batch *batch, const char *action, rf_error **err);

/* "untouched", "unchanged", "done", "skipped" or "failed" */
const char *rf_task_state_name(enum rf_task_state state);
