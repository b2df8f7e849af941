/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A domain's network drives. */
#pragma once

#include "postinstall/model/node.h"

/* [{server, share, personal, letter, groups}] of all its file servers; empty for NULL. A personal share has a folder
 * for each user, and no `groups`. `letter` is absent once none is free. The caller owns the list. */
json_t *rf_domain_drives(const struct rf_node_guest *controller);

/* Whether `address`, which may be any text, is in a network behind a VPN peer. Guests cannot connect to those. */
bool rf_drives_behind_vpn(const rf_profile *profile, const char *address);

/* The one such address whose SMB port a file server may reach for an import, or NULL. Borrowed. */
const char *rf_drives_old_server(const struct rf_node_guest *guest);
