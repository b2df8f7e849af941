/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The uplink's effective settings: the profile's, completed by the installer's kernel arguments. All pure. */
#pragma once

#include "profiles/schema/profile.h"

/* The address families (enum rf_family) that are not set to `none`. */
unsigned rf_uplink_families(const struct rf_uplink *uplink);

/* `own` with its gaps filled from `boot`; the result borrows from both. A profile that sets `address` or `address6`
 * inherits only the DNS servers, and with `address: dhcp` nothing. */
struct rf_uplink rf_uplink_merge(const struct rf_uplink *own, const struct rf_uplink *boot);

/* "address 203.0.113.10/32, gateway 203.0.113.1": every setting that differs from the default, except `match`;
 * "DHCP" if there is none. Equal texts mean equal settings. The caller frees it. */
char *rf_uplink_describe(const struct rf_uplink *uplink);
#define RF_UPLINK_DEFAULT "DHCP"

/* The MAC addresses that the settings name, separated by spaces; NULL if the NIC is selected automatically. The
 * caller frees it. */
char *rf_uplink_macs(const struct rf_uplink *uplink);

/* Its first static address or gateway that overlaps `subnet`, or NULL. */
const char *rf_uplink_overlap(const struct rf_uplink *uplink, const char *subnet);
