/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The uplink's systemd-networkd configuration as one value, so that it can be compared, replaced and restored. */
#pragma once

#include "profiles/schema/profile.h"

#define RF_UPLINK_BOND_DEVICE "rf-bond"
#define RF_UPLINK_VLAN_DEVICE "rf-vlan"

enum rf_link_file { RF_LINK_NETDEV, RF_LINK_VLAN, RF_LINK_NIC, RF_LINK_FILES };

/* In the order in which they are written. */
enum rf_uplink_file {
    RF_FILE_BRIDGE_NETDEV,
    RF_FILE_BOND_NETDEV,
    RF_FILE_VLAN_NETDEV,
    RF_FILE_BRIDGE,
    RF_FILE_BOND,
    RF_FILE_VLAN,
    RF_FILE_LINKS, /* RF_LINK_FILES for each of network.links; see postinstall/uplink/links.h */
    RF_FILE_LINKS_LAST = RF_FILE_LINKS + RF_LINKS_MAX * RF_LINK_FILES - 1,
    RF_FILE_OTHER_NICS, /* DHCP without a default route; present if the uplink's NIC was selected automatically */
    RF_FILE_NIC,
    RF_FILE_FALLBACK_BRIDGE, /* postinstall/uplink/stand_in.h */
    RF_FILE_FALLBACK_NIC,
    RF_FILE_LIVE,          /* the live system's initial DHCP on every NIC */
    RF_FILE_BOOT_ARGS,     /* the installer's network arguments (profiles/uplink_args.h) */
    RF_FILE_EXCLUDED_NICS, /* MAC addresses of NICs that were seen in another network than the uplink's */
    RF_FILE_SETTINGS,      /* rf_uplink_describe() of what the files were generated from; absent for the default */
    RF_UPLINK_FILES
};

struct rf_uplink_files {
    char *text[RF_UPLINK_FILES]; /* NULL: the file is absent */
};

void rf_uplink_files_clear(struct rf_uplink_files *files);
#define rf_autouplinkfiles RF_CLEANUP(rf_uplink_files_clear)

/* The files below `root`. The caller clears this and every other result. */
struct rf_uplink_files rf_uplink_files_read(const char *root);
struct rf_uplink_files rf_uplink_files_copy(const struct rf_uplink_files *files);

/* Writes the files that differ, each atomically, and removes the absent ones. */
int rf_uplink_files_write(const char *root, const struct rf_uplink_files *files, rf_error **err);

/* Replaces one text, and takes ownership of the new one (or NULL). */
void rf_uplink_files_set(struct rf_uplink_files *files, enum rf_uplink_file file, char *text);

/* Compares one file, or all. */
bool rf_uplink_file_equal(const struct rf_uplink_files *a, const struct rf_uplink_files *b, enum rf_uplink_file file);
bool rf_uplink_files_equal(const struct rf_uplink_files *a, const struct rf_uplink_files *b);

/* {PATH: TEXT}, or NULL if a text is not UTF-8; and back. */
json_t *rf_uplink_files_to_json(const struct rf_uplink_files *files);
struct rf_uplink_files rf_uplink_files_from_json(const json_t *json);

/* The text of the file that holds the node's addresses: the VLAN's, the bond's, the bridge's or the NIC's; or NULL. */
const char *rf_uplink_files_top(const struct rf_uplink_files *files);

/* The MAC addresses that the NIC's file matches, separated by spaces; NULL: every NIC. The caller frees it. */
char *rf_uplink_files_macs(const struct rf_uplink_files *files);
