/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Combinations that releases accepted although they fail later. They are errors only for a new node. */
#include "base/core/file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "profiles/schema/patterns_backup.h"
#include "profiles/schema/rule.h"
#include "profiles/values/timezone.h"

#include <arpa/inet.h>
#include <string.h>

#define deprecate(run, ...) rf_profile_problem((run)->profile, (run)->parse->deprecated, __VA_ARGS__)

/* A /31 has neither (RFC 3021). */
static void check_host_address(const struct rf_rule_run *run, const char *key, const char *text)
{
    struct rf_ip ip;
    uint32_t address;
    if (!rf_ip_parse(text, &ip) || ip.family != RF_IPV4 || ip.prefix > 30)
        return;
    memcpy(&address, ip.bytes, sizeof(address));
    const uint32_t all = UINT32_MAX >> ip.prefix, host = ntohl(address) & all;
    if (host == 0 || host == all)
        deprecate(run, key, "%s is the %s address; write a host's address", text, host ? "broadcast" : "network");
}

static void check_lan_address(const struct rf_rule_run *run, size_t index)
{
    const struct rf_uplink *uplink = &run->profile->network.uplink;
    const char *address = run->profile->guests[index].lan.address;
    rf_autofree char *key = rf_format("guests[%zu].lan.address", index);
    bool taken = rf_ip_equal(address, uplink->address) || rf_ip_equal(address, uplink->gateway);
    for (size_t i = 0; i < uplink->extra_addresses.count; i++)
        taken |= rf_ip_equal(address, uplink->extra_addresses.items[i]);
    if (taken)
        deprecate(run, key, "%s is the address of the node or its gateway; choose a free one", address);
}

static void check_network(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    const unsigned port = profile->access.vpn.port, last = RF_CLUSTER_MESH_PORT + RF_CLUSTER_NODES_MAX + 1;
    check_host_address(run, "network.uplink.address", profile->network.uplink.address);
    for (size_t i = 0; i < profile->guests_count; i++)
        check_lan_address(run, i);
    if (profile->cluster.id && port > RF_CLUSTER_MESH_PORT && port <= last)
        deprecate(run, "access.vpn.port", "the cluster's mesh uses the ports %u to %u; choose another",
                  RF_CLUSTER_MESH_PORT + 1, last);
}

static void check_proxmox(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    if (!profile->proxmox.country)
        return;
    rf_autofree char *table = NULL, *row = rf_format("\n%s\t", profile->proxmox.country);
    if (rf_read_file(RF_ZONEINFO_DIR "/zone.tab", RF_MIB, &table, NULL, NULL) == 0 && !strcasestr(table, row))
        deprecate(run, "proxmox.country", "'%s' is not a country code (ISO 3166)", profile->proxmox.country);
    if (profile->proxmox.filesystem != RF_PROXMOX_ZFS && profile->storage.level != RF_LEVEL_SINGLE)
        deprecate(run, "proxmox.filesystem", "Proxmox VE installs this file system on a single disk only; use zfs");
}

/* The same spelling has always been an error. */
static void check_backup_copy(const struct rf_rule_run *run)
{
    const char *first = run->profile->backup.repository, *second = run->profile->backup.copy.repository;
    if (first && second && strcmp(first, second) != 0 && rf_repository_same(first, second))
        deprecate(run, "backup.copy.repository",
                  "is `backup.repository` in another spelling; name a second repository");
}

void rf_rule_deprecated(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    rf_autofree char *scheme = rf_rule_smtp_scheme(profile->monitoring.email.server);
    check_network(run);
    check_proxmox(run);
    check_backup_copy(run);
    if (scheme)
        deprecate(run, "monitoring.email.server", "%s", scheme);
    if (profile->node.restore.url && profile->backup.repository && *profile->backup.repository == '/')
        deprecate(run, "node.restore",
                  "the installer cannot reach the local `backup.repository`; serve it by SFTP or REST, or add `backup` "
                  "after the installation");
}
