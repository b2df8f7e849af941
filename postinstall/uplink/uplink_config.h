/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Generates the uplink's networkd files: NIC, then bond and VLAN or a bridge, then the addresses. All pure. */
#pragma once

#include "postinstall/uplink/uplink_files.h"

/* Routes that other NICs learn by DHCP have this metric. */
#define RF_OTHER_NIC_METRIC 4096

/* The files for the profile. The boot arguments and the automatically selected NIC carry over from `current`. */
struct rf_uplink_files rf_uplink_config(const rf_profile *profile, const struct rf_uplink_files *current);

/* Whether the NIC is selected automatically: the files name none, or one that rf_uplink_pin() entered. */
bool rf_uplink_is_automatic(const struct rf_uplink_files *files);

/* Makes one NIC the automatically selected uplink; the others keep DHCP, but get no default route. */
void rf_uplink_pin(struct rf_uplink_files *files, const char *mac);

/* Whether the files are the unedited output of a release that ignored the MTU from DHCP. */
bool rf_uplink_is_outdated(const struct rf_uplink_files *files);

/* The address families (enum rf_family) that the files enable, and those that they give a static gateway. */
unsigned rf_uplink_enabled_families(const struct rf_uplink_files *files);
unsigned rf_uplink_static_families(const struct rf_uplink_files *files);

/* Whether the files request an IPv4 lease. */
bool rf_uplink_uses_dhcp4(const struct rf_uplink_files *files);
