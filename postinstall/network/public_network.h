/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The addresses, routes and kernel settings that public guests and guests with IPv6 need beside their firewall rules.
 * They follow RF_REC_PUBLIC and not the profile, so an edit that was not applied changes nothing at a boot or failover:
 *
 *   {"format": 1, "addresses": [the guests' own], "guests": [the public guests' private IPv4 addresses],
 *    "sources": ["PRIVATE PUBLIC", …], "udp": [{"port", "target", "to", "address", "from"}, …],
 *    "front": the front role's address in a cluster, "router6": the node's address in the guests' IPv6 network}
 *
 * PUBLIC is "node" for the node's addresses. "udp" has an entry for each family and source of a port. "address" is
 * absent for the node's addresses, "from" for everyone, and "to" is 0 if the guest's ports are the same.
 */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* Puts the record into effect, and withdraws what it no longer has. In a cluster, only the front holds the addresses.
 * Repeatable; does nothing on a node that never had the record. */
int rf_public_network_sync(const char *root, rf_runner *runner, rf_error **err);

/* The first thing that is not as the record says, or NULL. Changes nothing. The caller frees it. */
char *rf_public_network_problem(const char *root, rf_runner *runner);
