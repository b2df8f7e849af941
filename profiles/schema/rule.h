/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the rules share. Only rules*.c include this. */
#pragma once

#include "base/core/address.h"
#include "profiles/schema/rules.h"

/* Adds a problem at the place of `path` in the text. */
void rf_rule_report(const struct rf_rule_run *run, const char *path, const char *format, ...) RF_PRINTF(3, 4);

/* Was something already said about that very key? Then its value is not there to be checked. */
bool rf_rule_broken(const struct rf_rule_run *run, const char *path);

/* Reads a subnet whose pattern was checked; says where it has host bits (then false) or is not private. NULL is false. */
bool rf_rule_subnet(const struct rf_rule_run *run, const char *key, const char *subnet, struct rf_prefix *ret);

/* Says that no guest has that name, and which other one `asking` may have meant. */
void rf_rule_no_guest(const struct rf_rule_run *run, const struct rf_guest *asking, const char *path, const char *name);

/* Rules about the network (rules_network.c). */
void rf_rule_addresses(const struct rf_rule_run *run);
void rf_rule_reach(const struct rf_rule_run *run);
void rf_rule_vpn(const struct rf_rule_run *run);

/* Rules about the uplink and the HTTP proxy (rules_uplink.c). */
void rf_rule_uplink(const struct rf_rule_run *run);
void rf_rule_links(const struct rf_rule_run *run);

/* The key of a private network of the node that overlaps `address`, or NULL. Only the first `links` of network.links
 * count. The caller frees it. */
char *rf_rule_network_of(const rf_profile *profile, const char *address, size_t links);

/* Whether the uplink or a bridge uses this NIC. */
bool rf_rule_nic_in_use(const rf_profile *profile, const char *mac);

/* public.c */
void rf_rule_public(const struct rf_rule_run *run);

/* Rules about storage (rules_storage.c). */
void rf_rule_level(const struct rf_rule_run *run);
void rf_rule_spares(const struct rf_rule_run *run);
void rf_rule_missing(const struct rf_rule_run *run);
void rf_rule_layout(const struct rf_rule_run *run);
void rf_rule_encryption(const struct rf_rule_run *run);
void rf_rule_pools(const struct rf_rule_run *run);
void rf_rule_guest_pools(const struct rf_rule_run *run);

/* Rules about clusters (rules_cluster.c). */
void rf_rule_cluster(const struct rf_rule_run *run);
void rf_rule_placement(const struct rf_rule_run *run);
void rf_rule_ha(const struct rf_rule_run *run);

/* Rules about bridges (rules_bridge.c). */
void rf_rule_bridges(const struct rf_rule_run *run);
void rf_rule_bridged(const struct rf_rule_run *run);

/* rules_upkeep.c */
void rf_rule_admin_access(const struct rf_rule_run *run);
void rf_rule_staff(const struct rf_rule_run *run);
void rf_rule_window(const struct rf_rule_run *run);
void rf_rule_alerts(const struct rf_rule_run *run);
void rf_rule_mail(const struct rf_rule_run *run);

/* directories.c */
void rf_rule_directories(const struct rf_rule_run *run);

/* Why a mail server's scheme contradicts its port, or NULL. The caller frees it. */
char *rf_rule_smtp_scheme(const char *server);

/* rules_deprecated.c */
void rf_rule_deprecated(const struct rf_rule_run *run);
