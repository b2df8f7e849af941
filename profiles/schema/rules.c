/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between fields. */
#include "base/core/memory.h"
#include "profiles/schema/rule.h"
#include "profiles/values/sshkey.h"
#include "profiles/values/system_names.h"
#include "profiles/yaml/suggest.h"

#include <stdarg.h>
#include <string.h>

#define COMPUTER_NAME_MAX 15 /* a NetBIOS name has 16 bytes, the last one its type (RFC 1001, 5.2) */

void rf_rule_report(const struct rf_rule_run *run, const char *path, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *text = rf_format_list(format, args);
    va_end(args);
    unsigned line = 0, column = 0;
    rf_node_locate(run->root, path, &line, &column);
    rf_parse_problem(run->parse, line, column, path, "%s", text);
}

/* Was something already said about that very key? Then its value is not there to be checked. */
bool rf_rule_broken(const struct rf_rule_run *run, const char *path)
{
    const rf_problems *problems = run->parse->problems;
    for (size_t i = problems->count - run->parse->listed; i < problems->count; i++)
        if (problems->items[i].key && !strcmp(problems->items[i].key, path))
            return true;
    return false;
}

static void check_hostname(const struct rf_rule_run *run)
{
    const char *hostname = run->profile->node.hostname;
    if (hostname && !strchr(hostname, '.'))
        rf_rule_report(run, "node.hostname", "\"%s\" has no domain; write for example \"%s.musterkunde.example\"",
                       hostname, hostname);
}

static void check_admin_names(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        const char *name = profile->node.admins[i].name;
        rf_autofree char *path = rf_format("node.admins[%zu].name", i);
        if (name && rf_is_system_account(name))
            rf_rule_report(run, path, "\"%s\" is a system account; choose another name", name);
        else if (name && rf_is_system_name(name))
            rf_profile_problem(profile, run->parse->deprecated, path,
                               "\"%s\" is a system account or group of Debian, so useradd cannot create this admin; "
                               "choose another name",
                               name);
        for (size_t j = 0; name && j < i; j++)
            if (profile->node.admins[j].name && !strcmp(name, profile->node.admins[j].name)) {
                rf_rule_report(run, path,
                               "\"%s\" duplicates node.admins[%zu]; list all of a person's keys in one entry", name, j);
                break;
            }
    }
}

/* Found out later, it would be behind the first writes. */
static void check_handover(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    const bool encrypted = profile->storage.encryption.unlock != RF_UNLOCK_NONE;
    size_t keys = 0;
    for (size_t i = 0; i < profile->node.admins_count; i++)
        keys += profile->node.admins[i].ssh_keys_count;
    rf_autofree char *recipients = rf_profile_recipients(profile, NULL);
    if (keys && !recipients && (profile->guests_count || encrypted))
        rf_rule_report(run, "node.admins",
                       "none of these keys can receive %s encrypted with age; add an ssh-ed25519 or ssh-rsa key to "
                       "`recipient_keys`",
                       profile->guests_count ? "the guests' passwords, which are"
                                             : "the recovery key of `storage.encryption`, which is");
}

/* Whoever could put another file there would give the node an identity of his own. */
static void check_restore(const struct rf_rule_run *run)
{
    const char *url = run->profile->node.restore.url, *sha256 = run->profile->node.restore.sha256;
    if (url && !sha256 && !rf_rule_broken(run, "node.restore.sha256"))
        rf_rule_report(run, "node.restore", "`url` requires `sha256`; add the checksum that `sha256sum` prints");
    if (sha256 && !url && !rf_rule_broken(run, "node.restore.url"))
        rf_rule_report(run, "node.restore", "`sha256` requires `url`; add the URL of the backup");
    if (run->profile->node.restore.before && !url && !sha256 && !rf_rule_broken(run, "node.restore.url"))
        rf_rule_report(run, "node.restore", "`before` requires `url` and `sha256`; add them, or remove `before`");
    if (run->profile->node.restore.before && !rf_node_child(run->root, "backup"))
        rf_rule_report(run, "node.restore.before", "selects backups, but there is no `backup` section; add it");
}

static void check_backup_copy(const struct rf_rule_run *run)
{
    const char *first = run->profile->backup.repository, *second = run->profile->backup.copy.repository;
    if (first && second && strcmp(first, second) == 0)
        rf_rule_report(run, "backup.copy.repository", "equals `backup.repository`; name a second repository");
}

/* RFC 1918, 3, and the shared addresses of RFC 6598. */
static bool private_network(uint32_t address, unsigned prefix)
{
    static const struct {
        uint32_t address;
        unsigned prefix;
    } networks[] = {{0x0A000000, 8}, {0xAC100000, 12}, {0xC0A80000, 16}, {0x64400000, 10}};
    for (size_t i = 0; i < RF_COUNT(networks); i++)
        if (prefix >= networks[i].prefix && (address ^ networks[i].address) >> (32 - networks[i].prefix) == 0)
            return true;
    return false;
}

bool rf_rule_subnet(const struct rf_rule_run *run, const char *key, const char *subnet, struct rf_prefix *ret)
{
    struct rf_prefix parsed;
    if (!rf_prefix_parse(subnet, &parsed))
        return false;
    if (parsed.address & ~parsed.mask) {
        const struct rf_subnet aligned = {.network = parsed.address & parsed.mask};
        rf_autofree char *network = rf_subnet_address(&aligned, 0);
        rf_rule_report(run, key, "\"%s\" has host bits set; write \"%s/%u\"", subnet, network, parsed.length);
        return false;
    }
    if (!private_network(parsed.address, parsed.length))
        rf_rule_report(run, key,
                       "\"%s\" is not private; choose a subnet of 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16", subnet);
    *ret = parsed;
    return true;
}

static void check_subnet(const struct rf_rule_run *run)
{
    static const char key[] = "network.guests.subnet";
    const char *subnet = run->profile->network.guests.subnet;
    struct rf_prefix parsed;
    if (!rf_rule_subnet(run, key, subnet, &parsed))
        return;
    uint64_t room = (uint64_t)~parsed.mask + 1;
    if (room < run->profile->guests_count + 3 || room < 8) /* the network, the node and broadcast take one each */
        rf_rule_report(run, key, "\"%s\" is too small for %zu guests and the node; write for example \"10.20.0.0/24\"",
                       subnet, run->profile->guests_count);
}

static void check_guest_names(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *first = rf_profile_guest(profile, profile->guests[i].name);
        rf_autofree char *path = rf_format("guests[%zu].name", i);
        if (first && first != &profile->guests[i])
            rf_rule_report(run, path, "\"%s\" duplicates guests[%zu]; guest names must be unique", first->name,
                           (size_t)(first - profile->guests));
    }
}

/* A member of a directory, or the one that holds it, is a computer account there. */
static void check_computer_names(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i];
        bool known = guest->directory != NULL;
        for (size_t j = 0; guest->name && !known && j < profile->guests_count; j++)
            known = profile->guests[j].directory && !strcmp(profile->guests[j].directory, guest->name);
        if (!known || !guest->name || strlen(guest->name) <= COMPUTER_NAME_MAX)
            continue;
        rf_autofree char *path = rf_format("guests[%zu].name", i);
        rf_rule_report(run, path, "\"%s\" is too long for a domain computer name; the limit is %d characters",
                       guest->name, COMPUTER_NAME_MAX);
    }
}

void rf_rule_no_guest(const struct rf_rule_run *run, const struct rf_guest *asking, const char *path, const char *name)
{
    const rf_profile *profile = run->profile;
    const char *names[RF_GUESTS_MAX] = {0};
    size_t count = 0;
    for (size_t i = 0; i < profile->guests_count && count < RF_GUESTS_MAX; i++)
        if (&profile->guests[i] != asking)
            names[count++] = profile->guests[i].name;
    const char *meant = rf_suggest(name, names, count);
    if (meant)
        rf_rule_report(run, path, "no guest is named \"%s\"; did you mean `%s`?", name, meant);
    else
        rf_rule_report(run, path, "no guest is named \"%s\"; use the `name` of a guest in this profile, or remove it",
                       name);
}

static void check_directory(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i];
        rf_autofree char *path = rf_format("guests[%zu].directory", i);
        if (guest->directory && !rf_profile_guest(profile, guest->directory) &&
            !rf_profile_directory(profile, guest->directory))
            rf_rule_no_guest(run, guest, path, guest->directory);
    }
}

/* Follows the pointers from `start`; true where they lead back to it and it is the first of that circle in the text. Each guest points
 * to at most one other, so as many steps as there are guests find every circle. */
static bool circle_begins_at(const rf_profile *profile, const struct rf_guest *start)
{
    const struct rf_guest *at = start;
    for (size_t steps = 0; steps < profile->guests_count; steps++) {
        at = rf_profile_guest(profile, at->directory);
        if (!at || at < start)
            return false;
        if (at == start)
            return true;
    }
    return false;
}

static void check_cycles(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *start = &profile->guests[i], *at = start;
        if (!circle_begins_at(profile, start))
            continue;
        rf_autofree char *way = rf_strdup(start->name);
        do {
            at = rf_profile_guest(profile, at->directory);
            rf_append(&way, " → %s", at->name);
        } while (at != start);
        rf_autofree char *path = rf_format("guests[%zu].directory", i);
        rf_rule_report(run, path, "circular dependency (%s); remove `directory` from one of these guests", way);
    }
}

static void check_stopped(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (const struct rf_guest *guest = profile->guests; guest && guest < profile->guests + profile->guests_count;
         guest++) {
        const struct rf_guest *needed[] = {rf_profile_guest(profile, guest->directory),
                                           rf_profile_guest(profile, guest->joins)};
        for (size_t i = 0; guest->name && guest->state == RF_STATE_RUNNING && i < RF_COUNT(needed); i++) {
            if (!needed[i] || needed[i]->state == RF_STATE_RUNNING)
                continue;
            rf_autofree char *path = rf_format("guests[%td].state", needed[i] - profile->guests);
            rf_rule_report(run, path, "%s needs %s; stop %s first", guest->name, needed[i]->name, guest->name);
        }
    }
}

/* Whether `guest` is `target` or waits for it at a start, also through other guests. */
static bool waits_for(const rf_profile *profile, const struct rf_guest *guest, const struct rf_guest *target,
                      bool *seen)
{
    if (!guest || guest == target || seen[guest - profile->guests])
        return guest == target;
    seen[guest - profile->guests] = true;
    const char *const first[] = {guest->directory, guest->joins, guest->start_after};
    for (size_t i = 0; i < RF_COUNT(first); i++)
        if (waits_for(profile, rf_profile_guest(profile, first[i]), target, seen))
            return true;
    return false;
}

static void check_start_order(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i], *first = rf_profile_guest(profile, guest->start_after);
        if (!guest->start_after)
            continue;
        rf_autofree char *path = rf_format("guests[%zu].start_after", i);
        rf_autofree bool *seen = rf_alloc(profile->guests_count * sizeof(*seen));
        if (!first)
            rf_rule_no_guest(run, guest, path, guest->start_after);
        else if (guest->ha)
            rf_rule_report(run, path, "a highly available guest has no start order; remove this key or `ha`");
        else if (waits_for(profile, first, guest, seen))
            rf_rule_report(run, path, "circular dependency: %s cannot start before this guest", first->name);
    }
}

const struct rf_rule rf_rules[] = {
    {"hostname", "`node.hostname` includes a domain, so it contains at least one dot.", check_hostname},
    {"admin-names", "Admin names are unique and are not those of system accounts or groups.", check_admin_names},
    {"handover",
     "At least one admin has an ssh-ed25519 or ssh-rsa key, to which the generated passwords are encrypted.",
     check_handover},
    {"restore", "`node.restore` has both `url` and `sha256`, or neither. `before` requires them and `backup`.",
     check_restore},
    {"backup-copy", "`backup.copy.repository` differs from `backup.repository`.", check_backup_copy},
    {"level", "`single` takes exactly one disk, `raid1` 2 to 24, `raid5` and `raid10` 3 to 24, `raid6` 4 to 24.",
     rf_rule_level},
    {"spares", "`single` has no spares; `storage.missing` and `storage.disks.spares` are mutually exclusive.",
     rf_rule_spares},
    {"missing",
     "`storage.missing` does not exceed what the level tolerates: all members but one for `raid1`, one for `raid5` and "
     "`raid10`, two for `raid6`, none for `single`.",
     rf_rule_missing},
    {"layout", "`storage.layout` requires `raid10`.", rf_rule_layout},
    {"encryption",
     "`storage.encryption` requires `unlock`; `tang` goes with `unlock: tang` and has both `url` and `thumbprint`.",
     rf_rule_encryption},
    {"pools",
     "Pool names are unique, and neither `main` nor `images`. A pool has the keys of its kind, and its disks fit its "
     "level.",
     rf_rule_pools},
    {"guest-pools", "`pool` names a pool of the guest's node. `ha` requires `main` or a shared pool.",
     rf_rule_guest_pools},
    {"subnet",
     "`network.guests.subnet` is a private network (RFC 1918 or 6598) without host bits, from /16 to /27. Guests get "
     "its lower half from the tenth address on: a /27 holds 6 guests, a /24 118, and a /23 all 200.",
     check_subnet},
    {"guest-names", "Guest names are unique.", check_guest_names},
    {"stopped", "A running guest's `directory` and `joins` do not name a guest with `state: stopped`.", check_stopped},
    {"start-order", "`start_after` names another guest, makes no circle, and excludes `ha`.", check_start_order},
    {"computer-names", "The name of a domain controller, or of a guest with a `directory`, has at most 15 characters.",
     check_computer_names},
    {"directory", "`directory` names a guest of this profile, or an entry of `directories`.", check_directory},
    {"directories", "An entry of `directories` has a name and a realm of its own.", rf_rule_directories},
    {"directory-cycle", "No guest is its own `directory`, directly or indirectly.", check_cycles},
    {"addresses",
     "`guests[].address` is unique, is in `network.guests.subnet`, and is not the node's address (the first).",
     rf_rule_addresses},
    {"reach", "`reach` names other guests of this profile, each once.", rf_rule_reach},
    {"vpn",
     "`access.vpn.subnet` is a separate private network with an address for every peer; peer names and keys are "
     "unique.",
     rf_rule_vpn},
    {"uplink",
     "A static `address` has a `gateway`; a gateway has a static address of its family; IPv4 and IPv6 are not both "
     "`none`; no address appears twice; `bond` excludes `match.mac`; a bridge over the uplink excludes `bond` and "
     "`vlan`.",
     rf_rule_uplink},
    {"links",
     "Each of `network.links` has a unique name, a network of its own, and a dedicated NIC or a VLAN. A VLAN's MTU "
     "does not exceed its NIC's.",
     rf_rule_links},
    {"public",
     "`public.ports` overlap neither each other nor the node's ports on one address, and never lead to remote desktop, "
     "SMB, the directory or a cluster API. A `public.address` is used once. `address6` requires `ipv6` and a "
     "standalone node.",
     rf_rule_public},
    {"bridges",
     "Each of `network.bridges` has a unique name and either `uplink: true` (at most one) or a dedicated NIC (`mac`) "
     "other than the uplink's; `network.uplink.match.mac` identifies the uplink.",
     rf_rule_bridges},
    {"bridged",
     "`guests[].bridge` names a bridge; `vlan` and `lan` require it; `vlan` 1 is reserved; a `lan.address` is unique "
     "in its network and outside the node's networks, and `lan.gateway` is in its network; `lan.router` requires "
     "a static address and a dedicated NIC.",
     rf_rule_bridged},
    {"cluster",
     "`cluster.nodes` lists this node; ids and endpoints are unique; `cluster.subnet` is a private network of at least "
     "32 addresses that overlaps neither another subnet nor an endpoint. All nodes or none have a `second_address`; "
     "`timing: lan` requires them and a hardware watchdog.",
     rf_rule_cluster},
    {"placement",
     "`guests[].node`, `guests[].replicate.to` and `cluster.tie_breaker` name one of `cluster.nodes`. `replicate` "
     "excludes `ha`.",
     rf_rule_placement},
    {"ha", "`guests[].ha` requires three nodes, or two and a witness. It excludes `unlock: passphrase`.", rf_rule_ha},
    {"admin-access",
     "The source `vpn` requires VPN peers. `access.ssh.from` must list an address, unless it is `vpn` on a standalone "
     "node without encryption.",
     rf_rule_admin_access},
    {"staff",
     "The names in `access.staff` are unique and not those of admins. Only an operator has `guests`, which exist.",
     rf_rule_staff},
    {"window", "`updates.window` excludes `unlock: passphrase`.", rf_rule_window},
    {"alerts", "`monitoring.email.user` requires `tls`. Webhook names are unique and not `email`.", rf_rule_alerts},
    {"mail", "`mail` needs `server` and `from`, and `user` requires `tls`. The scheme must fit the port.",
     rf_rule_mail},
    {"deprecated", "A new node has no [deprecated values](spellings.md#deprecated-values).", rf_rule_deprecated},
};

const size_t rf_rules_count = RF_COUNT(rf_rules);

void rf_rules_check(struct rf_parse *parse, const rf_profile *profile, const rf_node *root)
{
    struct rf_rule_run run = {parse, profile, root};
    for (size_t i = 0; i < rf_rules_count; i++)
        rf_rules[i].check(&run);
}
