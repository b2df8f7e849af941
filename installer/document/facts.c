/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/document/facts.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "installer/status/dns.h"
#include "installer/status/exposure.h"
#include "installer/system/host_keys.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/drives.h"
#include "postinstall/model/lan_ports.h"
#include "postinstall/model/revocations.h"
#include "postinstall/model/workers.h"
#include "postinstall/network/front.h"
#include "postinstall/network/vpn.h"
#include "postinstall/network/vpn_sites.h"
#include "postinstall/uplink/links.h"
#include "profiles/schema/level.h"
#include "profiles/schema/patterns_cluster.h"
#include "profiles/values/sshkey.h"
#include "raid/disk/match.h"

#include <string.h>
#include <time.h>

enum { RDP_PORT = 3389, SMB_PORT = 445 };

static json_t *strings(char *const *items, size_t count)
{
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(items[i]));
    return list;
}

static json_t *host_keys(const rf_node_model *model)
{
    rf_autofree char *state = rf_node_path(model, RF_STATE_DIR);
    rf_autojson json_t *keys = rf_host_keys_read(state);
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *line = json_string_value(json_array_get(keys, i));
        rf_autofree char *fingerprint = rf_ssh_key_fingerprint(line);
        json_array_append_new(list,
                              json_pack("{s:s%,s:s}", "type", line, strcspn(line, " "), "fingerprint", fingerprint));
    }
    return list;
}

/* In a cluster, only one member answers HTTPS and VPN. At first that is the founder. */
static bool is_front(const rf_node_model *model, bool preview)
{
    if (preview)
        return !model->cluster || strcmp(model->cluster->id, model->profile->node.id) == 0;
    return !rf_front_standby(model);
}

static bool admits_hostname(const struct rf_sources *from)
{
    return !from->count || rf_sources_have_address(from);
}

static json_t *cockpit_url(const char *host)
{
    return json_sprintf("https://%s:9090", host);
}

/* The VPN does not carry the node's public address, so `from: [vpn]` needs the address inside the tunnel. So does an
 * office server, whose hostname leads to its LAN address. */
static json_t *access_facts(const rf_profile *profile, bool front)
{
    const struct rf_sources *ssh = &profile->access.ssh.from, *cockpit = &profile->access.cockpit.from;
    const struct rf_subnet subnet = rf_subnet_read(profile->access.vpn.subnet);
    rf_autofree char *in_vpn = rf_subnet_node(&subnet);
    const char *hostname = profile->node.hostname;
    const bool office = !cockpit->count && profile->network.bridges_count && profile->access.vpn.peers_count;
    const bool direct = admits_hostname(cockpit), by_vpn = front && (office || rf_sources_have(cockpit, RF_SOURCE_VPN));
    const char *web_host = direct ? hostname : by_vpn ? in_vpn : "localhost";
    const char *ssh_host = !admits_hostname(ssh) && rf_sources_have(ssh, RF_SOURCE_VPN) ? in_vpn : hostname;
    return json_pack("{s:s,s:o,s:o,s:o?,s:b,s:o}", "ssh_host", ssh_host, "ssh_from", strings(ssh->items, ssh->count),
                     "cockpit_url", cockpit_url(web_host), "cockpit_vpn_url",
                     direct && by_vpn ? cockpit_url(in_vpn) : NULL, "cockpit_tunnel", !direct && !by_vpn,
                     "cockpit_from", strings(cockpit->items, cockpit->count));
}

static json_t *node_facts(const rf_node_model *model, bool preview)
{
    const rf_profile *profile = model->profile;
    json_t *admins = json_array();
    for (size_t i = 0; i < profile->node.admins_count; i++)
        json_array_append_new(admins, json_string(profile->node.admins[i].name));
    json_t *facts = json_pack("{s:s,s:s,s:s,s:s?,s:o,s:o}", "id", profile->node.id, "hostname", profile->node.hostname,
                              "timezone", profile->node.timezone, "cluster", profile->cluster.id, "admins", admins,
                              "ssh_host_keys", preview ? json_array() : host_keys(model));
    json_object_update_new(facts, access_facts(profile, is_front(model, preview)));
    return facts;
}

/* Firmware may report any bytes; what is not UTF-8 becomes null. */
static json_t *reported(const char *text)
{
    json_t *value = text ? json_string(text) : NULL;
    return value ? value : json_null();
}

static json_t *measured(uint64_t amount)
{
    return amount ? json_integer((json_int_t)amount) : json_null();
}

static json_t *pool_facts(const rf_profile *profile, const struct rf_pool *pool, const rf_machine *machine)
{
    json_t *disks = json_array();
    for (size_t i = 0; i < machine->disks_count; i++)
        if (strcmp(rf_disk_pool_name(profile->node.id, &machine->disks[i]) ?: "", pool->name) == 0)
            json_array_append_new(disks, json_string(machine->disks[i].name));
    rf_autofree char *source = rf_pool_source(pool);
    return json_pack("{s:s,s:s,s:s?,s:o,s:s?}", "name", pool->name, "kind", rf_pool_kind_name(pool->kind), "raid",
                     rf_pool_is_local(pool) ? rf_level_name(pool->level) : NULL, "disks", disks, "source", source);
}

static json_t *pools_facts(const rf_profile *profile, const rf_machine *machine)
{
    json_t *pools = profile->storage.pools_count ? json_array() : NULL;
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        json_array_append_new(pools, pool_facts(profile, &profile->storage.pools[i], machine));
    return pools;
}

static json_t *hardware_facts(const rf_profile *profile, const rf_machine *machine)
{
    json_t *disks = json_array(), *nics = json_array();
    for (size_t i = 0; i < machine->disks_count; i++) {
        const struct rf_disk *disk = &machine->disks[i];
        const unsigned member = rf_disk_member(profile->node.id, disk);
        json_array_append_new(disks, json_pack("{s:s,s:o,s:o,s:I,s:o?}", "name", disk->name, "model",
                                               reported(disk->model), "serial", reported(disk->serial), "size",
                                               (json_int_t)disk->size, "member", member ? json_integer(member) : NULL));
    }
    for (size_t i = 0; i < machine->nics_count; i++)
        json_array_append_new(nics,
                              json_pack("{s:s,s:s?}", "name", machine->nics[i].name, "mac", machine->nics[i].mac));
    return json_pack("{s:o,s:o,s:o,s:s?,s:o,s:o,s:s,s:b,s:o,s:o,s:o*}", "vendor", reported(machine->dmi_vendor),
                     "product", reported(machine->dmi_product), "serial", reported(machine->dmi_serial), "firmware",
                     machine->firmware, "cores", measured(machine->cores), "memory", measured(machine->memory), "raid",
                     rf_level_name(profile->storage.level), "encrypted",
                     profile->storage.encryption.unlock != RF_UNLOCK_NONE, "disks", disks, "nics", nics, "pools",
                     pools_facts(profile, machine));
}

static json_t *public_url(const struct rf_node_guest *guest, const char *path)
{
    return guest->published && path ? json_sprintf("https://%s%s", guest->published, path) : json_null();
}

static json_t *lan_address(const struct rf_node_guest *guest)
{
    rf_autofree char *address = rf_guest_lan_address(guest);
    return guest->bridge ? json_string(address ?: "DHCP") : json_null();
}

/* The recipes for foreign systems open the port whether or not anything listens on it. */
static bool offers_rdp(const struct rf_node_guest *guest)
{
    bool open = rf_guest_foreign(guest) ? rf_json_integer(guest->settings, "port", 0) == RDP_PORT
                                        : rf_recipe_opens_to_vpn(guest->recipe, RDP_PORT);
    for (size_t i = 0; i < guest->asked->open.count; i++)
        open |= strcmp(guest->asked->open.items[i], "tcp/3389") == 0;
    return open;
}

static json_t *kind_facts(const struct rf_node_guest *guest)
{
    const char *command = rf_json_string(guest->settings, "application");
    rf_autofree char *program = command ? rf_format("%.*s", (int)strcspn(command, " "), command) : NULL;
    return json_pack("{s:s?,s:o,s:b,s:b,s:s?}", "joins", guest->asked->joins, "workers", rf_workers_of(guest), "router",
                     guest->asked->lan.router, "own_system", guest->recipe->fetch.manual, "application", program);
}

static json_t *guest_facts(const struct rf_node_guest *guest)
{
    const rf_node_model *model = guest->node;
    /* VPN peers can resolve a guest's name only through its domain controller. */
    const char *vpn_host = rf_own_controller(guest) ? guest->fqdn : guest->address;
    uint64_t disks = 0;
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++)
        disks += rf_guest_disk_bytes(guest, i);
    json_t *facts =
        json_pack("{s:s,s:s,s:s,s:s?,s:s,s:s,s:i,s:I,s:I,s:b}", "name", guest->asked->name, "recipe",
                  guest->recipe->name, "title", guest->recipe->title, "node", guest->host, "fqdn", guest->fqdn,
                  "address", guest->address, "cores", (int)guest->cores, "memory", (json_int_t)guest->memory, "disk",
                  (json_int_t)disks, "backup", model->profile->backup.repository && guest->asked->backup);
    json_object_update_new(
        facts, json_pack("{s:s?,s:s?,s:o,s:o,s:s?}", "domain", guest->directory ? guest->directory->zone : NULL,
                         "group", guest->directory ? rf_json_string(guest->settings, "group") : NULL, "url",
                         public_url(guest, ""), "dav_url", public_url(guest, guest->recipe->publish.dav), "rdp_host",
                         offers_rdp(guest) ? vpn_host : NULL));
    json_object_update_new(facts, kind_facts(guest));
    json_object_set_new(facts, "lan_address", lan_address(guest));
    rf_autofree char *rdp_lan =
        !guest->asked->lan.router && rf_lan_opens_tcp(guest, RDP_PORT) ? rf_guest_lan_address(guest) : NULL;
    json_object_set_new(facts, "rdp_lan", rdp_lan ? json_string(rdp_lan) : json_null());
    json_object_set_new(facts, "two_factor", json_boolean(rf_json_true(guest->settings, "two_factor")));
    return facts;
}

static json_t *vpn_facts(const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    if (!rf_node_vpn(model))
        return json_null();
    rf_autofree char *endpoint = rf_vpn_endpoint(model);
    json_t *peers = json_array();
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        json_array_append_new(peers, json_string(profile->access.vpn.peers[i].name));
    return json_pack("{s:s,s:i,s:o}", "endpoint", endpoint, "port", (int)profile->access.vpn.port, "peers", peers);
}

static json_t *retention_facts(struct rf_retention keep, enum rf_prune prune)
{
    if (prune != RF_PRUNE_NODE)
        return json_null();
    return json_pack("{s:i,s:i,s:i,s:i}", "daily", (int)keep.daily, "weekly", (int)keep.weekly, "monthly",
                     (int)keep.monthly, "yearly", (int)keep.yearly);
}

/* NULL if all guests follow the `backup` section. */
static json_t *guest_backup_facts(const rf_profile *profile)
{
    rf_autojson json_t *list = json_array();
    for (const struct rf_guest *guest = profile->guests; guest && guest < profile->guests + profile->guests_count;
         guest++) {
        const struct rf_backup_policy policy = rf_profile_backup_policy(profile, guest);
        const bool prunes = profile->backup.prune == RF_PRUNE_NODE ||
                            (profile->backup.copy.repository && profile->backup.copy.prune == RF_PRUNE_NODE);
        if (rf_guest_has_backup_policy(guest))
            json_array_append_new(list,
                                  json_pack("{s:s,s:s,s:i,s:o}", "name", guest->name, "at", policy.at, "every_hours",
                                            (int)rf_interval_seconds(policy.every) / 3600, "keep",
                                            retention_facts(policy.keep, prunes ? RF_PRUNE_NODE : RF_PRUNE_ELSEWHERE)));
    }
    return json_array_size(list) ? RF_STEAL(list) : NULL;
}

/* The schema refuses a repository with credentials. */
static json_t *backup_facts(const rf_profile *profile)
{
    if (!profile->backup.repository)
        return json_null();
    const char *copy = profile->backup.copy.repository;
    return json_pack("{s:s,s:s,s:o,s:i,s:i,s:s*,s:o*,s:o*}", "repository", profile->backup.repository, "at",
                     profile->backup.at, "keep", retention_facts(profile->backup.keep, profile->backup.prune),
                     "test_days", (int)profile->backup.test, "every_hours",
                     (int)rf_interval_seconds(profile->backup.every) / 3600, "copy", copy, "copy_keep",
                     copy ? retention_facts(profile->backup.keep, profile->backup.copy.prune) : NULL, "guests",
                     guest_backup_facts(profile));
}

/* How the office's PCs reach the domain controller; null if they cannot, or if the domain existed before. */
static json_t *join_facts(const struct rf_node_guest *controller)
{
    rf_autofree char *sites = rf_vpn_sites(controller->node->profile), *address = rf_guest_lan_address(controller);
    const bool on_lan = rf_lan_serves_domain(controller);
    if (controller->existing || (!on_lan && !sites))
        return json_null();
    bool published = false;
    for (size_t i = 0; i < controller->node->guests_count; i++)
        published |= controller->node->guests[i].published != NULL;
    rf_autofree char *proxy = on_lan && published ? rf_subnet_node(&controller->node->subnet) : NULL;
    const char *uplink = controller->node->profile->network.uplink.address;
    const bool same_lan = proxy && controller->bridge->uplink && !controller->asked->vlan && rf_ip_family(uplink);
    rf_autofree char *next_hop = same_lan ? rf_format("%.*s", (int)strcspn(uplink, "/"), uplink) : NULL;
    return json_pack("{s:s,s:s,s:b,s:s?,s:s?,s:s,s:s?,s:s*}", "domain", controller->zone, "controller",
                     controller->asked->name, "lan", on_lan, "lan_address", address, "sites", sites, "address",
                     controller->address, "proxy", proxy, "next_hop", next_hop);
}

static json_t *domain_facts(const struct rf_node_guest *controller)
{
    const rf_node_model *model = controller->node;
    bool desktop = false, recycle_bin = false, on_lan = rf_lan_serves_domain(controller);
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (guest->directory != controller)
            continue;
        desktop |= guest->recipe->drives && !guest->published;
        recycle_bin |= guest->recipe->serves_drives && rf_json_integer(guest->settings, "recycle_days", 0) > 0;
        rf_autofree char *address = rf_guest_lan_address(guest); /* only a fixed one is in DNS */
        on_lan &= !guest->recipe->serves_drives || (address && rf_lan_opens_tcp(guest, SMB_PORT));
    }
    const char *route = on_lan ? "lan" : rf_node_vpn(model) ? "vpn" : "none";
    return json_pack("{s:s,s:s?,s:s?,s:o,s:s,s:b,s:b,s:o}", "name", controller->zone, "server",
                     controller->existing ? controller->fqdn : NULL, "portal", rf_domain_portal(controller), "drives",
                     rf_domain_drives(controller), "drives_through", route, "desktop", desktop, "recycle_bin",
                     recycle_bin, "join", join_facts(controller));
}

static json_t *domains_facts(const rf_node_model *model)
{
    json_t *domains = json_array();
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].recipe->serves_directory)
            json_array_append_new(domains, domain_facts(&model->guests[i]));
    for (size_t i = 0; i < model->directories_count; i++)
        json_array_append_new(domains, domain_facts(&model->directories[i]));
    return domains;
}

static json_t *office_facts(const rf_node_model *model)
{
    const struct rf_email *mail = &model->profile->mail;
    rf_autofree char *sites = rf_vpn_sites(model->profile);
    bool users = false;
    for (size_t i = 0; i < model->guests_count; i++)
        users |= rf_revocations_domain(&model->guests[i]) == &model->guests[i];
    return json_pack("{s:b,s:s?,s:s?,s:s?,s:o}", "users", users, "mail_server", mail->server, "mail_from", mail->from,
                     "sites", sites, "domains", domains_facts(model));
}

json_t *rf_document_facts(const rf_node_model *model, const rf_machine *machine, const char *customer)
{
    const rf_profile *profile = model->profile;
    const rf_machine unknown = {0};
    const bool preview = !machine;
    const time_t now = time(NULL);
    struct tm today;
    char date[sizeof("YYYY-MM-DD")] = "";
    strftime(date, sizeof(date), "%Y-%m-%d", localtime_r(&now, &today));
    json_t *guests = json_array();
    for (size_t i = 0; i < model->guests_count; i++)
        json_array_append_new(guests, guest_facts(&model->guests[i]));
    return json_pack("{s:b,s:s,s:s,s:s,s:o,s:o,s:o,s:o,s:s,s:o,s:o,s:o,s:o,s:o}", "preview", preview, "customer",
                     customer ? customer : rf_profile_identity(profile), "date", date, "version", RF_VERSION, "node",
                     node_facts(model, preview), "hardware", hardware_facts(profile, machine ?: &unknown), "guests",
                     guests, "dns", rf_dns_records(model, machine ? machine->network : NULL, is_front(model, preview)),
                     "tls", profile->access.tls == RF_TLS_OWN ? "own" : "acme", "vpn", vpn_facts(model), "backup",
                     backup_facts(profile), "office", office_facts(model), "exposed", rf_exposure(model), "links",
                     rf_links_json(profile));
}
