/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The warnings of rf_check_warnings about bridged and public guests, and VPN peers. Pure. */
#pragma once

#include "postinstall/model/node.h"

/* Adds bridged guests that the LAN's computers cannot use. */
void rf_warn_bridged(const rf_node_model *model, rf_problems *warnings);

/* Adds VPN peers whose `user` looks mistyped, or has no domain. */
void rf_warn_peer_users(const rf_node_model *model, rf_problems *warnings);

/* Adds `public` sections that do less than they seem to. */
void rf_warn_public(const rf_node_model *model, rf_problems *warnings);
