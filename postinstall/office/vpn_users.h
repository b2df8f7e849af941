/* SPDX-License-Identifier: GPL-3.0-or-later */
/* VPN peers that stay connected although their `user` is missing from the domain, or was disabled only there. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

/* Lists a domain's users like rf_users_list; NULL if the controller does not answer. */
typedef json_t *rf_users_source(const struct rf_node_guest *controller);

/* The real source. It gives up after a few seconds if the guest agent is silent. */
rf_users_source rf_users_if_reachable;

/* Looks the peers' users up, and records the result; the previous one stays unless every domain answers. Does nothing
 * unless this node hosts the first domain controller, or with an existing domain, whose users it cannot list. */
void rf_vpn_users_check(const rf_node_model *model, rf_users_source *source, time_t now);

/* Whether the last check is an hour old. */
bool rf_vpn_users_due(const rf_node_model *model, time_t now);

/* [{key, message, fails}] for the profile's current peers, from the record. Empty for any guest but that controller.
 * The caller owns it. */
json_t *rf_vpn_users_problems(const struct rf_node_guest *guest);
