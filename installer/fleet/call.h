/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One SSH command on a node, which may hang or print without end. SIGPIPE must be ignored. */
#pragma once

#include "installer/fleet/inventory.h"
#include "installer/remote/ssh.h"

/* Set the members up to `anonymous`; the rest starts as zeroes. */
struct rf_fleet_call {
    const char *command;
    const char *input, *input_file; /* standard input, in this order; each may be NULL */
    unsigned seconds;
    size_t max;                                 /* bytes of output */
    void (*line)(void *data, const char *line); /* gets each line as it arrives; or NULL */
    void *data;
    bool anonymous;  /* opens a new connection, and offers no key */
    char *output;    /* what `line` has not had */
    char *complaint; /* if `status` is not 0: one printable line with the cause */
    int status;      /* RF_SSH_LOST if the connection failed */
};

/* Fails if a limit is exceeded. Accepts only the node's key in the fleet's known_hosts. Thread-safe. */
int rf_fleet_call(const struct rf_fleet *fleet, const struct rf_fleet_node *node, struct rf_fleet_call *call,
                  rf_error **err);
void rf_fleet_call_clear(struct rf_fleet_call *call);
#define rf_autocall RF_CLEANUP(rf_fleet_call_clear)

/* Why the node accepts no new connection, which a shared one would hide; or NULL. Uses no key. The caller frees it. */
char *rf_fleet_unreachable(const struct rf_fleet *fleet, const struct rf_fleet_node *node);

/* Appends the options of a call with a connection of its own. */
void rf_fleet_ssh(const struct rf_fleet *fleet, const struct rf_fleet_node *node, struct rf_ssh *ssh);
