/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A guest's description of itself. */
#include "postinstall/model/description.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/drives.h"
#include "postinstall/model/ipv6.h"
#include "postinstall/model/lan_ports.h"
#include "postinstall/model/mail.h"
#include "postinstall/model/workers.h"

#include <ctype.h>
#include <string.h>

enum { FURTHER_CA_SIZE = 48 << 10 }; /* a medium has room for no more */

#define GROUP "group" /* a member's setting of this name is the directory's group that may use it */

static char *upper(const char *text)
{
    char *copy = rf_strdup(text);
    for (char *c = copy; c && *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return copy;
}

char *rf_member_service(const struct rf_node_guest *guest)
{
    return rf_format("svc-%s", guest->asked->name);
}

char *rf_member_computer(const struct rf_node_guest *guest)
{
    return upper(guest->asked->name);
}

static json_t *directory_json(const struct rf_node_guest *guest)
{
    const struct rf_node_guest *directory = guest->directory;
    rf_autofree char *realm = upper(directory->zone), *base = rf_domain_base_dn(directory);
    rf_autofree char *uri = rf_format("ldaps://%s:636", directory->fqdn), *service = rf_member_service(guest);
    rf_autofree char *computer = rf_member_computer(guest), *unit = rf_domain_unit_dn(directory);
    rf_autofree char *service_dn = rf_format("CN=%s,%s", service, unit);
    rf_autofree char *domain = upper(rf_json_string(directory->settings, "domain"));
    json_t *json = json_pack("{s:s,s:s,s:s,s:s,s:s,s:s*,s:s,s:s,s:s,s:s,s:s}", "name", directory->asked->name,
                             "address", directory->address, "fqdn", directory->fqdn, "realm", realm, "zone",
                             directory->zone, "domain", domain, "base_dn", base, "uri", uri, "service", service,
                             "service_dn", service_dn, "computer", computer);
    const char *group = rf_json_string(guest->settings, GROUP);
    if (group)
        json_object_set_new(json, GROUP, json_string(group));
    return json;
}

/* Without the characters beyond U+FFFF, such as emoji, that its comment may have. Jinja's tojson, which every user-data
 * template applies to the keys, writes them as surrogate pairs, and cloud-init then fails to write any key. */
static json_t *ssh_key_json(const char *key)
{
    rf_autofree char *kept = rf_alloc(strlen(key) + 1);
    char *out = kept;
    for (const char *in = key; *in; in += (unsigned char)*in >= 0xF0 ? 4 : 1)
        if ((unsigned char)*in < 0xF0)
            *out++ = *in;
    while (strlen(key) > (size_t)(out - kept) && out > kept && out[-1] == ' ')
        *--out = '\0';
    return json_string(kept);
}

static json_t *admins_json(const rf_profile *profile)
{
    json_t *admins = json_array();
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        json_t *keys = json_array();
        for (size_t k = 0; k < profile->node.admins[i].ssh_keys_count; k++)
            json_array_append_new(keys, ssh_key_json(profile->node.admins[i].ssh_keys[k]));
        json_array_append_new(admins, json_pack("{s:s,s:o}", "name", profile->node.admins[i].name, "ssh_keys", keys));
    }
    return admins;
}

/* Where its image came from is the node's business: an address can hold a password, and cloud-init shows this to everybody in the guest. */
static json_t *settings_json(const struct rf_node_guest *guest)
{
    json_t *settings = json_copy(guest->settings);
    if (guest->recipe->fetch.url)
        json_object_del(settings, guest->recipe->fetch.url);
    return settings;
}

/* Which addresses a bridged DNS server registers for itself. LAN clients reach only the LAN address, VPN peers only the
 * private one. Other guests need neither record: the node's resolver answers for the server's name. */
static json_t *announced_addresses(const struct rf_node_guest *guest)
{
    if (rf_lan_opens_service(guest))
        return rf_node_vpn(guest->node) ? json_pack("[s,s]", "lan", "private") : json_pack("[s]", "lan");
    return json_pack("[s]", "private");
}

/* Its card in the customer's own network, which the guest sets up itself: image/data/guest-root, guest.py. */
static json_t *lan_json(const struct rf_node_guest *guest)
{
    json_t *lan = json_pack("{s:s}", "mac", guest->lan_mac);
    rf_autofree char *fixed = rf_guest_lan_address(guest);
    if (fixed)
        json_object_set_new(lan, "address", json_string(guest->asked->lan.address));
    if (fixed && guest->asked->lan.gateway)
        json_object_set_new(lan, "gateway", json_string(guest->asked->lan.gateway));
    rf_autofree char *registered = rf_lan_registered_address(guest);
    if (registered)
        json_object_set_new(lan, "registered", json_string(registered));
    if (guest->recipe->serves_directory)
        json_object_set_new(lan, "announce", announced_addresses(guest));
    return lan;
}

/* Published names may show certificates of a company's own authority (access.acme_directory), and guests reach them too. */
static json_t *further_authorities(const rf_node_model *node)
{
    json_t *list = json_array();
    for (unsigned number = 1;; number++) {
        rf_autofree char *path = rf_node_path(node, RF_FURTHER_CA, number), *text = NULL;
        if (rf_read_file(path, FURTHER_CA_SIZE, &text, NULL, NULL) < 0)
            return list;
        json_array_append_new(list, json_string(text));
    }
}

/* The URL may hold a password, so it travels with the secrets. Nothing in a foreign image would use it. */
static void add_http_proxy(json_t *description, const struct rf_node_guest *guest)
{
    const rf_profile *profile = guest->node->profile;
    if (!profile->network.proxy || rf_guest_foreign(guest))
        return;
    json_t *direct = json_array();
    for (size_t i = 0; i < profile->network.no_proxy.count; i++)
        json_array_append_new(direct, json_string(profile->network.no_proxy.items[i]));
    json_object_set_new(description, "no_proxy", direct);
    json_object_set_new(description, RF_CREDENTIALS, json_pack("{s:s}", "richtfest_proxy", profile->network.proxy));
}

static void add_mail(json_t *description, const struct rf_node_guest *guest)
{
    const struct rf_email *mail = &guest->node->profile->mail;
    if (!rf_guest_sends_mail(guest) || rf_mail_awaits_login(guest))
        return;
    const struct rf_smtp_address address = rf_smtp_address(mail->server);
    const char *security = address.implicit_tls ? "tls" : mail->tls ? "starttls" : "none";
    rf_autosecret char *password = rf_mail_password(guest->node);
    rf_autojson json_t *secret = json_pack("{s:s}", "richtfest_mail", password);
    json_object_set_new(description, "mail",
                        json_pack("{s:s,s:i,s:s,s:s?,s:s*}", "host", address.host, "port", (int)address.port,
                                  "security", security, "from", mail->from, "user", mail->user));
    rf_description_add(description, NULL, NULL, secret);
}

static void add_drives(json_t *description, const struct rf_node_guest *guest)
{
    rf_autojson json_t *drives = guest->recipe->drives ? rf_domain_drives(rf_controller_of(guest)) : NULL;
    if (json_array_size(drives))
        json_object_set(description, "drives", drives);
}

/* The controller's reminders name the portal. The portal reads the rule from the domain, and has it here so that it is
 * reconfigured after a change. */
static void add_passwords(json_t *description, const struct rf_node_guest *guest)
{
    if (guest->recipe->serves_directory && rf_domain_portal(guest))
        json_object_set_new(description, "portal", json_sprintf("https://%s/", rf_domain_portal(guest)));
    if (guest->recipe->serves_passwords && guest->directory)
        json_object_set(description, "password_length", json_object_get(guest->directory->settings, "password_length"));
}

static void add_role(json_t *description, const struct rf_node_guest *guest)
{
    const struct rf_node_guest *manager = rf_manager_of(guest);
    if (manager)
        json_object_set_new(description, "manager",
                            json_pack("{s:s,s:s}", "name", manager->asked->name, "address", manager->address));
    else if (json_array_size(guest->recipe->join))
        json_object_set_new(description, "workers", rf_workers_of(guest));
}

json_t *rf_description(const struct rf_node_guest *guest)
{
    const rf_node_model *node = guest->node;
    rf_autofree char *gateway = rf_subnet_node(&node->subnet);
    json_t *json =
        json_pack("{s:s,s:s,s:s,s:i,s:s,s:s,s:s}", "name", guest->asked->name, "fqdn", guest->fqdn, "address",
                  guest->address, "prefix", (int)node->subnet.prefix, "gateway", gateway, "subnet",
                  node->profile->network.guests.subnet, "node", rf_profile_identity(node->profile));
    if (node->profile->node.timezone)
        json_object_set_new(json, "timezone", json_string(node->profile->node.timezone));
    json_object_set_new(json, "admins", admins_json(node->profile));
    json_object_set_new(json, "settings", settings_json(guest));
    if (guest->bridge)
        json_object_set_new(json, "lan", lan_json(guest));
    rf_autofree char *address6 = rf_guest_address6(guest);
    if (address6)
        json_object_set_new(json, "ipv6", json_pack("{s:s,s:s}", "address", address6, "gateway", RF_GUEST_GATEWAY6));
    if (guest->directory)
        json_object_set_new(json, "directory", directory_json(guest));
    rf_autojson json_t *authorities = further_authorities(node);
    rf_autofree char *domain_ca =
        guest->directory && guest->directory->existing ? rf_directory_ca(guest->directory->existing) : NULL;
    if (domain_ca)
        json_array_append_new(authorities, json_string(domain_ca));
    if (json_array_size(authorities))
        json_object_set(json, "further_ca", authorities);
    if (guest->published)
        json_object_set_new(json, "published", json_pack("[s]", guest->published));
    add_http_proxy(json, guest);
    add_mail(json, guest);
    add_drives(json, guest);
    add_passwords(json, guest);
    add_role(json, guest);
    return json;
}

void rf_description_add(json_t *description, const char *authority, const char *certificate, const json_t *secrets)
{
    if (authority)
        json_object_set_new(description, "ca", json_string(authority));
    if (certificate)
        json_object_set_new(description, "certificate", json_string(certificate));
    json_t *present = json_object_get(description, RF_CREDENTIALS);
    if (secrets && present)
        json_object_update(present, (json_t *)secrets);
    else if (secrets)
        json_object_set(description, RF_CREDENTIALS, (json_t *)secrets);
}
