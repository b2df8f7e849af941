/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The guests of a profile against each other, as far as only their recipes can tell. */
#include "base/core/address.h"
#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/recipe_read.h"
#include "profiles/yaml/lookalike.h"
#include "profiles/yaml/suggest.h"

#include <string.h>

#define GROUP "group" /* a member's setting of this name is the directory's group that may use it: description.c */

enum { NETBIOS_MAX = 15 }; /* [MS-ADTS] 3.1.1.1.5; also leaves room for the prefix of a member's service account */

static size_t index_of(const rf_profile *profile, const char *name)
{
    size_t i = 0;
    while (i < profile->guests_count && (!profile->guests[i].name || strcmp(profile->guests[i].name, name) != 0))
        i++;
    return i;
}

/* The first guest that is a directory, as an example. */
static const char *some_directory(const struct rf_guest_set *all)
{
    for (size_t i = 0; i < all->profile->guests_count; i++)
        if (all->recipes[i] && all->recipes[i]->serves_directory)
            return all->profile->guests[i].name;
    return NULL;
}

static void check_directory(const struct rf_guest_set *all, size_t index)
{
    const struct rf_guest *guest = &all->profile->guests[index];
    const rf_recipe *recipe = all->recipes[index];
    const char *example = some_directory(all);
    rf_autofree char *path = rf_format("guests[%zu].directory", index);
    if (!guest->directory && recipe->wants_directory == RF_DIRECTORY_REQUIRED) {
        rf_profile_problem(all->profile, all->problems, path,
                           "'%s' requires a domain controller; for example `directory: %s`", recipe->name,
                           example ? example : "dc1");
        return;
    }
    size_t named = guest->directory ? index_of(all->profile, guest->directory) : all->profile->guests_count;
    const bool existing = rf_profile_directory(all->profile, guest->directory);
    if (!existing && (named == all->profile->guests_count || !all->recipes[named]))
        return; /* none, or the profile's own rules have said that it is unknown */
    if ((existing || recipe->wants_directory == RF_DIRECTORY_NONE) && (recipe->fetch.url || recipe->fetch.manual)) {
        rf_autofree char *remedy = !existing && all->recipes[named]->serves_directory
                                       ? rf_format("replace this key with `reach: [%s]`", guest->directory)
                                       : rf_strdup("remove this key");
        rf_profile_problem_key(all->profile, all->problems, path,
                               "'%s' cannot join a domain automatically; %s, and join the domain in the guest "
                               "(" RF_DOCS "/how-to/office.md)",
                               recipe->name, remedy);
    } else if (recipe->wants_directory == RF_DIRECTORY_NONE)
        rf_profile_problem_key(all->profile, all->problems, path,
                               "'%s' does not use a domain controller; remove this key", recipe->name);
    else if (!existing && !all->recipes[named]->serves_directory)
        rf_profile_problem(all->profile, all->problems, path,
                           example ? "\"%s\" (%s) is not a domain controller; use for example `%s`"
                                   : "\"%s\" (%s) is not a domain controller, and this profile has none%s",
                           guest->directory, all->recipes[named]->name, example ? example : "");
}

static void check_joins(const struct rf_guest_set *all, size_t index)
{
    const rf_profile *profile = all->profile;
    const struct rf_guest *guest = &profile->guests[index];
    if (!guest->joins)
        return;
    const size_t manager = index_of(profile, guest->joins);
    rf_autofree char *path = rf_format("guests[%zu].joins", index),
                     *settings = rf_format("guests[%zu].settings", index);
    if (!json_array_size(all->recipes[index]->join))
        rf_profile_problem_key(profile, all->problems, path, "'%s' has no workers; remove this key",
                               all->recipes[index]->name);
    else if (manager >= index)
        rf_profile_problem(profile, all->problems, path, "no earlier guest is named \"%s\"; list the manager first",
                           guest->joins);
    else if (profile->guests[manager].joins)
        rf_profile_problem(profile, all->problems, path, "%s is a worker; use `joins: %s`", guest->joins,
                           profile->guests[manager].joins);
    else if (all->recipes[manager] && all->recipes[manager] != all->recipes[index])
        rf_profile_problem(profile, all->problems, path, "%s has the recipe '%s', but must have '%s'", guest->joins,
                           all->recipes[manager]->name, all->recipes[index]->name);
    else if (json_object_size(guest->settings))
        rf_profile_problem_key(profile, all->problems, settings, "a worker has no settings; set them for %s",
                               guest->joins);
}

/* The directory that a guest is, or is in; guests_count where there is none (or the profile's other problems hide it). */
static size_t directory_of(const struct rf_guest_set *all, size_t index)
{
    const struct rf_guest *guest = &all->profile->guests[index];
    size_t none = all->profile->guests_count,
           named = guest->directory ? index_of(all->profile, guest->directory) : none;
    if (all->recipes[index]->serves_directory)
        return index;
    return named < none && all->recipes[named] && all->recipes[named]->serves_directory ? named : none;
}

/* The short name of the domain, which is a machine's name in the same network; NULL: none. The caller frees it. */
static char *domain_of(const struct rf_guest_set *all, size_t directory)
{
    const rf_recipe *recipe = all->recipes[directory];
    for (size_t i = 0; i < recipe->settings_count; i++) {
        const char *value = rf_json_string(all->settings[directory], recipe->settings[i].name);
        if (recipe->settings[i].type == rf_setting_type("netbios") && value)
            return rf_strdup(value);
    }
    return NULL;
}

/* What a domain controller and its members may be called: their accounts in the directory are made of the name, and a longer one would be
 * cut off. (The profile's own rules have said so of members.) */
static void check_machine_name(const struct rf_guest_set *all, size_t index)
{
    const char *name = all->profile->guests[index].name;
    size_t directory = directory_of(all, index);
    rf_autofree char *path = rf_format("guests[%zu].name", index);
    if (!name || directory == all->profile->guests_count)
        return;
    rf_autofree char *domain = domain_of(all, directory);
    if (strlen(name) > NETBIOS_MAX && directory == index)
        rf_profile_problem(all->profile, all->problems, path,
                           "\"%s\" has %zu characters; names of domain members may have at most %d (NetBIOS)", name,
                           strlen(name), NETBIOS_MAX);
    if (domain && strcasecmp(domain, name) == 0)
        rf_profile_problem(
            all->profile, all->problems, path,
            "\"%s\" is the NetBIOS name of the domain (guests[%zu]); a machine in that domain needs a different name",
            name, directory);
}

/* The groups that a directory has: those of its profile and those that it has anyway. Borrowed words, the caller frees the array; NULL:
 * nobody knows them. */
static const char **groups_of(const rf_recipe *recipe, const json_t *settings, size_t *ret_count)
{
    for (size_t i = 0; i < recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &recipe->settings[i];
        if (setting->type != &rf_setting_names || !json_array_size(setting->more_groups))
            continue;
        const json_t *lists[] = {json_object_get(settings, setting->name), setting->more_groups};
        const char **names = rf_alloc((json_array_size(lists[0]) + json_array_size(lists[1])) * sizeof(*names));
        *ret_count = 0;
        for (size_t list = 0; list < RF_COUNT(lists); list++)
            for (size_t k = 0; k < json_array_size(lists[list]); k++)
                names[(*ret_count)++] = json_string_value(json_array_get(lists[list], k));
        return names;
    }
    return NULL;
}

static void require_group(const struct rf_guest_set *all, size_t directory, const char *path, const char *group)
{
    size_t count = 0;
    rf_autofree const char **names = groups_of(all->recipes[directory], all->settings[directory], &count);
    if (!group || !*group || !names)
        return;
    for (size_t i = 0; i < count; i++)
        if (names[i] && strcasecmp(names[i], group) == 0)
            return;
    const char *near = rf_suggest(group, names, count);
    rf_autofree char *note = rf_lookalike_note(group);
    rf_autofree char *advice = near ? rf_format("did you mean \"%s\"?", near)
                                    : rf_format("also add it to guests[%zu].settings.groups", directory);
    rf_profile_problem(all->profile, all->problems, path, "%s has no group \"%s\", so nobody could log in; %s%s",
                       all->profile->guests[directory].name, group, advice, note);
}

/* Enrolment creates the account svc-NAME, and fails if a group has that name. */
static void check_service_account(const struct rf_guest_set *all, size_t index, const char **groups, size_t count)
{
    const char *name = all->profile->guests[index].name;
    rf_autofree char *path = rf_format("guests[%zu].name", index);
    for (size_t i = 0; name && all->deprecated && i < count; i++)
        if (groups[i] && strncasecmp(groups[i], "svc-", 4) == 0 && strcasecmp(groups[i] + 4, name) == 0)
            rf_profile_problem(all->profile, all->deprecated, path,
                               "this guest's service account would have the name of the group %s; rename the group",
                               groups[i]);
}

/* The directory makes a group that a member asks for, and puts the probe's account into it: a mistyped one is found by people only. */
static void check_group(const struct rf_guest_set *all, size_t index)
{
    size_t directory = directory_of(all, index), count = 0;
    if (directory == index || directory == all->profile->guests_count)
        return;
    rf_autofree char *path = rf_format("guests[%zu].settings." GROUP, index);
    rf_autofree const char **names = groups_of(all->recipes[directory], all->settings[directory], &count);
    check_service_account(all, index, names, count);
    require_group(all, directory, path, rf_json_string(all->settings[index], GROUP));
}

static void check_groups(const struct rf_guest_set *all, size_t index, const char *path, const json_t *groups)
{
    const size_t directory = directory_of(all, index);
    for (size_t i = 0; directory < all->profile->guests_count && i < json_array_size(groups); i++)
        require_group(all, directory, path, json_string_value(json_array_get(groups, i)));
}

/* `at` is the path of `settings`, which has the keys `disk` and `quota`. */
static void check_disk(const struct rf_guest_set *all, size_t index, const char *at, const json_t *settings,
                       const char *disk, const char *quota)
{
    rf_autofree char *disk_path = rf_format("%s.%s", at, disk), *quota_path = rf_format("%s.%s", at, quota);
    const json_int_t number = rf_json_integer(settings, disk, 1);
    if (number > 1 + (json_int_t)all->profile->guests[index].data_disks_count)
        rf_profile_problem(all->profile, all->problems, disk_path,
                           "the guest has no such disk; add it to `data_disks`");
    if (number == 1 && json_object_get(settings, quota))
        rf_profile_problem(all->profile, all->problems, quota_path,
                           "a quota needs a data disk; add one to `data_disks`, and set `%s: 2`", disk);
}

static void check_share(const struct rf_guest_set *all, size_t index, size_t place, const json_t *share)
{
    static const char *const keys[] = {"write", "read"};
    rf_autofree char *at = rf_format("guests[%zu].settings.shares[%zu]", index, place);
    check_disk(all, index, at, share, "disk", "quota_gb");
    for (size_t i = 0; i < RF_COUNT(keys); i++) {
        rf_autofree char *path = rf_format("%s.%s", at, keys[i]);
        check_groups(all, index, path, json_object_get(share, keys[i]));
    }
}

static void check_shares(const struct rf_guest_set *all, size_t index)
{
    const json_t *settings = all->settings[index], *shares = json_object_get(settings, "shares");
    rf_autofree char *at = rf_format("guests[%zu].settings", index), *admins = rf_format("%s.admins", at);
    if (!all->recipes[index]->serves_drives)
        return;
    check_disk(all, index, at, settings, "home_disk", "home_quota_gb");
    check_groups(all, index, admins, json_object_get(settings, "admins"));
    for (size_t i = 0; i < json_array_size(shares); i++)
        check_share(all, index, i, json_array_get(shares, i));
}

/* The value of a guest's setting that must be its own; NULL where it has none. Borrowed. */
static const char *value_of(const struct rf_guest_set *all, size_t index, const char *setting)
{
    const bool given = setting && json_object_get(all->profile->guests[index].settings, setting);
    const char *value = given ? rf_json_string(all->settings[index], setting) : NULL;
    return value && *value ? value : NULL;
}

static const char *published(const rf_recipe *recipe)
{
    return recipe->publish.host;
}

static const char *zone(const rf_recipe *recipe)
{
    return recipe->zone;
}

/* No other guest before this one has the same. */
static void check_own(const struct rf_guest_set *all, size_t index, const char *(*setting)(const rf_recipe *),
                      const char *what)
{
    const char *value = value_of(all, index, setting(all->recipes[index]));
    rf_autofree char *path = rf_format("guests[%zu].settings.%s", index, setting(all->recipes[index]));
    for (size_t i = 0; value && i < index; i++) {
        const char *other = all->recipes[i] ? value_of(all, i, setting(all->recipes[i])) : NULL;
        if (!other || strcasecmp(other, value) != 0)
            continue;
        rf_profile_problem(all->profile, all->problems, path,
                           "%s is already used by guests[%zu]; each guest needs %s of its own", value, i, what);
        return;
    }
}

static void check_new_realm(const struct rf_guest_set *all, size_t index)
{
    const char *setting = zone(all->recipes[index]), *realm = value_of(all, index, setting);
    for (size_t i = 0; realm && i < all->profile->directories_count; i++) {
        rf_autofree char *path = rf_format("guests[%zu].settings.%s", index, setting);
        if (strcasecmp(realm, all->profile->directories[i].realm ?: "") == 0)
            rf_profile_problem(all->profile, all->problems, path,
                               "%s already exists (directories[%zu]), and a second domain controller is not supported",
                               realm, i);
    }
}

static bool is_admin(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; name && i < profile->node.admins_count; i++)
        if (profile->node.admins[i].name && strcasecmp(profile->node.admins[i].name, name) == 0)
            return true;
    return false;
}

/* Admins have an account of their own in every guest, which may do everything there without a password: a user of the same name, of the machine or of
 * the directory that it asks, would be that one. */
static void check_users(const struct rf_guest_set *all, size_t index)
{
    const rf_recipe *recipe = all->recipes[index];
    for (size_t i = 0; i < recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &recipe->settings[i];
        const bool given = json_object_get(all->profile->guests[index].settings, setting->name);
        const json_t *users = given ? json_object_get(all->settings[index], setting->name) : NULL;
        for (size_t k = 0; setting->type == &rf_setting_accounts && k < json_array_size(users); k++) {
            const char *name = rf_json_string(json_array_get(users, k), "name");
            rf_autofree char *path = rf_format("guests[%zu].settings.%s[%zu].name", index, setting->name, k);
            if (is_admin(all->profile, name))
                rf_profile_problem(all->profile, all->problems, path,
                                   "%s is a node admin (node.admins) with root access to every guest, which a user of "
                                   "the same name would also get; rename one of them",
                                   name);
        }
    }
}

/* Do the VPN's peers ask this guest for names? (postinstall/network/vpn.c tells them to.) */
static bool answers_peers(const struct rf_guest_set *all, size_t index)
{
    const rf_recipe *recipe = all->recipes[index];
    return recipe && recipe->zone && rf_recipe_opens_to_vpn(recipe, 53);
}

/* "crm.firma.example" and "firma.example" itself, for the zone "FIRMA.EXAMPLE". */
static bool is_within(const char *name, const char *zone_name)
{
    const size_t length = strlen(name), zone_length = strlen(zone_name);
    return length >= zone_length && strcasecmp(name + length - zone_length, zone_name) == 0 &&
           (length == zone_length || name[length - zone_length - 1] == '.');
}

/* A directory knows of its own zone what its members are, and says of everything else in it that there is no such name: peers, who ask it, would
 * never come to the proxy. */
static void check_peers_names(const struct rf_guest_set *all, size_t index)
{
    const char *host = value_of(all, index, published(all->recipes[index]));
    for (size_t i = 0; host && all->profile->access.vpn.peers_count && i < all->profile->guests_count; i++) {
        const char *theirs = answers_peers(all, i) ? value_of(all, i, zone(all->recipes[i])) : NULL;
        if (!theirs || !is_within(host, theirs))
            continue;
        rf_autofree char *path = rf_format("guests[%zu].settings.%s", index, published(all->recipes[index]));
        rf_profile_problem(
            all->profile, all->problems, path,
            "%s is inside the DNS domain of %s (%s), which VPN peers query and which would not resolve it to the node; "
            "choose a name outside that domain, or use a subdomain for a new domain (for example AD.%s)",
            host, all->profile->guests[i].name, theirs, theirs);
        return;
    }
}

/* Only what somebody wrote: a recipe's default is no claim about the machine. */
static void check_cores(const struct rf_guest_set *all, size_t index)
{
    unsigned cores = all->profile->guests[index].cores;
    rf_autofree char *path = rf_format("guests[%zu].cores", index);
    if (all->profile->requires.cores && cores > all->profile->requires.cores)
        rf_profile_problem(all->profile, all->problems, path,
                           "%u is more cores than the machine is required to have (requires.cores: %u)", cores,
                           all->profile->requires.cores);
}

/* Any other guest's network configuration matches the MAC address that it was provisioned with. */
static void check_mac(const struct rf_guest_set *all, size_t index)
{
    const char *mac = all->profile->guests[index].mac, *wrong = NULL;
    rf_autofree char *path = rf_format("guests[%zu].mac", index);
    if (!mac)
        return;
    for (size_t i = 0; i < index; i++)
        if (strcasecmp(mac, all->profile->guests[i].mac ?: "") == 0)
            wrong = "another guest has this MAC address";
    if ((strtol(mac, NULL, 16) & 1) || strncasecmp(mac, "fe", 2) == 0 || !mac[strspn(mac, "0:")])
        wrong = "a guest cannot have a multicast or zero MAC address, or one that starts with fe";
    if (!all->recipes[index]->fetch.manual)
        wrong = "only a guest of the recipe `custom` can have its own MAC address";
    if (wrong)
        rf_profile_problem(all->profile, all->problems, path, "%s", wrong);
}

/* Its console would make the operator an administrator of the whole domain. */
static void check_operators(const struct rf_guest_set *all, size_t index)
{
    const rf_profile *profile = all->profile;
    for (size_t i = 0; all->recipes[index]->serves_directory && i < profile->access.staff_count; i++) {
        rf_autofree char *path = rf_format("access.staff[%zu].guests", i);
        if (rf_staff_operates(&profile->access.staff[i], profile->guests[index].name))
            rf_profile_problem(profile, all->problems, path, "%s is a domain controller, which only admins may operate",
                               profile->guests[index].name);
    }
}

static void check_place(const struct rf_guest_set *all, const struct rf_subnet *subnet, size_t index)
{
    const rf_profile *profile = all->profile;
    const char *address = profile->guests[index].address;
    rf_autofree char *path = rf_format("guests[%zu].address", index);
    rf_autofree char *first = rf_subnet_dhcp_first(subnet), *last = rf_subnet_dhcp_last(subnet);
    if (!address && index == rf_subnet_guests_max(subnet)) /* the first without room says it for all */
        rf_profile_problem(profile, all->problems, "network.guests.subnet",
                           "%s has addresses for %zu guests, but the profile has %zu; choose a larger subnet",
                           profile->network.guests.subnet, rf_subnet_guests_max(subnet), profile->guests_count);
    if (address && rf_subnet_in_dhcp(subnet, address))
        rf_profile_problem(profile, all->problems, path, "%s is inside the DHCP range %s to %s; choose a lower address",
                           address, first, last);
}

static void check_addresses(const struct rf_guest_set *all)
{
    struct rf_subnet subnet;
    rf_autoerror rf_error *why = NULL;
    if (!all->profile->network.guests.subnet ||
        rf_subnet_parse(all->profile->network.guests.subnet, &subnet, &why) < 0) {
        rf_autofree char *text = rf_error_text(why);
        rf_profile_problem(all->profile, all->problems, "network.guests.subnet", "%s",
                           text ? text : "guests need a network; for example 'subnet: 10.20.0.0/24'");
        return;
    }
    for (size_t i = 0; i < all->profile->guests_count; i++)
        check_place(all, &subnet, i);
}

void rf_recipe_check_together(const struct rf_guest_set *all)
{
    if (all->profile->guests_count || all->profile->network.guests.subnet)
        check_addresses(all);
    for (size_t i = 0; i < all->profile->guests_count; i++) {
        if (!all->recipes[i])
            continue;
        check_cores(all, i);
        check_mac(all, i);
        check_operators(all, i);
        check_directory(all, i);
        check_joins(all, i);
        check_machine_name(all, i);
        check_group(all, i);
        check_shares(all, i);
        check_new_realm(all, i);
        check_users(all, i);
        check_peers_names(all, i);
        check_own(all, i, published, "a public hostname");
        check_own(all, i, zone, "a zone");
    }
}
