/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The network arguments on the installer's kernel command line, in the syntax of dracut.cmdline(7): ip=, vlan=,
 * bond=, nameserver=, ifname= and BOOTIF=, and richtfest.proxy=. Together they describe one uplink. All pure.
 */
#pragma once

#include "profiles/schema/profile.h"

struct rf_uplink_args {
    struct rf_uplink uplink; /* a bond member that no ifname= resolves is still a name */
    char *nic;               /* the NIC to try first: a MAC address or a name; or NULL */
    char *proxy;             /* or NULL */
};

/* The words of `cmdline` that are (`network`) or are not network arguments; "" if none. The caller frees it. */
char *rf_uplink_args_filter(const char *cmdline, bool network);

/* Parses the network arguments among the words of `cmdline` (NULL: none). RF_USAGE names the wrong argument.
 * The caller clears *ret, after a failure too. */
int rf_uplink_args_parse(const char *cmdline, struct rf_uplink_args *ret, rf_error **err);

void rf_uplink_args_clear(struct rf_uplink_args *args);
#define rf_autouplinkargs RF_CLEANUP(rf_uplink_args_clear)
