/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The network of a restore test. Its guests have their production addresses, so it is a namespace without an uplink. */
#pragma once

#include "postinstall/backup/context.h"

/* All zero: none. */
struct rf_test_network {
    bool created;
    int node, isolated; /* namespaces */
    struct rf_child dns;
};

/* Creates it with the node's address on a bridge, and the guests' DNS and DHCP. */
int rf_test_network_create(struct rf_backup *backup, struct rf_test_network *ret_network, rf_error **err);

/* Moves a VM's tap device out of the node's namespace, and with `connect` onto the bridge. */
int rf_test_network_adopt(struct rf_backup *backup, const struct rf_test_network *network, const char *tap,
                          bool connect, rf_error **err);

/* Moves the calling thread into the isolated namespace, or back. */
void rf_test_network_enter(const struct rf_test_network *network);
void rf_test_network_leave(const struct rf_test_network *network);

/* Releases the namespace. */
void rf_test_network_close(struct rf_test_network *network);
