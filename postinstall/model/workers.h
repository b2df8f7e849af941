/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Guests that join another guest (`joins`): its workers. A manager and its workers are each other's peers. */
#pragma once

#include "postinstall/model/node.h"

/* The guest that this one joins, or NULL. */
const struct rf_node_guest *rf_manager_of(const struct rf_node_guest *guest);

/* The names of the guests that join this one, as an array that the caller owns. */
json_t *rf_workers_of(const struct rf_node_guest *guest);

/* Whether the guest is a worker, or has any. */
bool rf_has_peers(const struct rf_node_guest *guest);

/* The addresses of the guest's peers, separated by commas; NULL if it has none. The caller frees it. */
char *rf_peer_addresses(const struct rf_node_guest *guest);
