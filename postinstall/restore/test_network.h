/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The network of a restore test or a trial. Its guests have their production addresses, so it is a namespace without an
 * uplink. */
#pragma once

#include "base/run/child.h"
#include "base/run/command.h"
#include "postinstall/model/node.h"

/* All zero: none. */
struct rf_test_network {
    bool created;
    int node, isolated; /* namespaces */
    struct rf_child dns;
    rf_runner *runner;
    const char *name;
    unsigned taps, adopted;
};

/* Creates it with the node's address on a bridge, and the guests' DNS and DHCP. With a `name` for ip-netns(8), it
 * outlasts this process. All arguments must outlive the result. */
int rf_test_network_create(const rf_node_model *model, rf_runner *runner, const char *name,
                           struct rf_test_network *ret_network, rf_error **err);

/* The name for a VM's next tap device. The caller frees it. */
char *rf_test_network_new_tap(struct rf_test_network *network);

/* Moves the tap devices of the newest VM out of the node's namespace, and the first of them onto the bridge. */
int rf_test_network_adopt(struct rf_test_network *network, rf_error **err);

/* Moves the calling thread into the isolated namespace, or back. */
void rf_test_network_enter(const struct rf_test_network *network);
void rf_test_network_leave(const struct rf_test_network *network);

/* Releases the namespace. */
void rf_test_network_close(struct rf_test_network *network);

/* Whether the named one exists. */
bool rf_test_network_exists(const char *name);

/* The names of those that end with `suffix`. The caller owns the array. */
json_t *rf_test_network_list(const char *suffix);

/* Ends it. An absent one is fine. */
int rf_test_network_delete(rf_runner *runner, const char *name, rf_error **err);
