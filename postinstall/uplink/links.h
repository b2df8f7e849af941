/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Storage links (network.links). Their networkd files belong to the uplink's, so they are rolled back with them. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"
#include "postinstall/uplink/uplink_files.h"

/* Adds the links' files to those of the uplink, and their settings to *settings. Pure. */
void rf_links_add_files(const rf_profile *profile, struct rf_uplink_files *files, char **settings);

/* Appends the lines that attach the links' VLANs to the uplink's NIC or bond. Pure. */
void rf_links_append_uplink_vlans(char **text, const rf_profile *profile);

/* Whether `files` need the VLAN of this netdev text of `old` as it is. Pure. */
bool rf_links_keep_vlan(const struct rf_uplink_files *old, const struct rf_uplink_files *files, const char *netdev);

/* RF_BAD_MACHINE if a NIC that `current` does not use yet is missing. */
int rf_links_check_nics(const rf_node_model *model, const struct rf_uplink_files *current, rf_error **err);

/* "192.168.40.0/24, …" for the firewall, or NULL: the profile's links, and those in effect, which stay if a change is
 * rolled back. The caller frees it. */
char *rf_links_networks(const rf_node_model *model);

/* Whether the node has any link, according to rf_uplink_facts(). Pure. */
bool rf_links_configured(const json_t *uplink_facts);

/* [{"name", "address", "vlan", "mtu", "mac"}, …], which the caller owns. Pure. */
json_t *rf_links_json(const rf_profile *profile);

/* The same with each link's "interface" now, and its "problem" if it has one. */
json_t *rf_links_status(const rf_node_model *model, rf_runner *runner);
