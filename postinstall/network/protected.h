/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Services that guests must not reach. Their traffic leaves with the node's address, which a Tang server, the other
 * members, and the servers of pools and backups trust. Addresses from the profile are in the rules; host names are
 * resolved by a step of every run.
 */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

#define RF_PROTECTED_SET "protected" /* of IPv4 address and port, in the table `inet richtfest_guests` */
#define RF_PROTECTED_SET6 "protected6"
#define RF_MEMBERS_SET "members" /* the IPv4 addresses of the cluster's endpoints */

/* The resolved addresses, which the guests' rules include so that they apply from boot. The wildcard lets nft accept
 * that the file is absent. */
#define RF_PROTECTED_FILE "/etc/nftables.d/richtfest-protected.hosts"
#define RF_PROTECTED_INCLUDE "\ninclude \"" RF_PROTECTED_FILE "*\"\n"

/* Appends the sets' definitions to an nftables text. Pure. */
void rf_protected_set(char **text, const rf_profile *profile);

/* Whether a protected service has a host name, or a connection that outlasts a change of the profile. Pure. */
bool rf_protected_may_change(const rf_profile *profile);

/* Puts the current addresses of those names into the set and the file. Argument: rf_node_model. */
extern const struct rf_step_ops rf_step_protected;

/* The same between runs, because a server may get another address at any time. */
void rf_protected_refresh(const rf_node_model *model);
