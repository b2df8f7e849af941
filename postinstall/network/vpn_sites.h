/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The networks behind VPN peers that are routers. */
#pragma once

#include "profiles/schema/profile.h"

/* "A, B" for nftables and BIRD; NULL if there are none. The caller frees it. */
char *rf_vpn_sites(const rf_profile *profile);

/* The VPN's subnet, or an nftables set of it and those networks. The caller frees it. */
char *rf_vpn_clients(const rf_profile *profile);
