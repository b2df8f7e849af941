/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The ports that `lan.open` opens in a bridged guest. Pure. */
#pragma once

#include "postinstall/model/node.h"

/* An array of "tcp/443", "udp/5060-5070" or "all", with `recipe` replaced by the recipe's ports for clients.
 * The caller owns it. */
json_t *rf_lan_ports(const struct rf_node_guest *guest);

/* Whether they include at least one port of the recipe. */
bool rf_lan_opens_service(const struct rf_node_guest *guest);

/* Whether `lan.open` has the word `recipe`. */
bool rf_lan_opens_recipe(const struct rf_node_guest *guest);

/* Whether this TCP port is open to the LAN. */
bool rf_lan_opens_tcp(const struct rf_node_guest *guest, unsigned port);

/* Whether PCs in the LAN can use this domain controller, which may be NULL: DNS, Kerberos, LDAP and SMB are open. */
bool rf_lan_serves_domain(const struct rf_node_guest *controller);

/* The LAN address that a member has in its domain's DNS, which the caller frees; or NULL. */
char *rf_lan_registered_address(const struct rf_node_guest *guest);

/* Whether the guest has a public address at its bridge. */
bool rf_lan_on_internet(const struct rf_node_guest *guest);
