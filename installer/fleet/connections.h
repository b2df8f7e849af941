/* SPDX-License-Identifier: GPL-3.0-or-later */
/* One SSH connection for each node, shared by the calls of one command, so that the key is used once per node. */
#pragma once

#include "installer/remote/ssh.h"

#include <sys/types.h>

/* All zero: each call logs in. */
struct rf_fleet_connections {
    char *directory; /* of the sockets; only this user can enter it */
    pid_t closer;
    int pipe;
};

/* Call it before starting threads. The connections end with this process, even if it is killed. */
int rf_fleet_connections_open(struct rf_fleet_connections *connections, rf_error **err);

/* Appends the options for the connection to the node `id`. They must precede those of rf_ssh_pin. */
void rf_fleet_connections_use(const struct rf_fleet_connections *connections, const char *id, struct rf_ssh *ssh);

/* Ends them, and waits for that. */
void rf_fleet_connections_close(struct rf_fleet_connections *connections);
