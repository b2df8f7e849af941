/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/warnings.h"

#include "base/core/installed.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/http/fetch.h"
#include "installer/run/deprecated.h"
#include "installer/run/inputs.h"
#include "installer/run/warnings_access.h"
#include "installer/run/warnings_names.h"
#include "postinstall/catalog/compose_review.h"
#include "postinstall/catalog/compose_stack.h"
#include "profiles/schema/patterns_backup.h"
#include "profiles/yaml/node.h"

#include <string.h>
#include <sys/param.h>

enum { RDP_PORT = 3389 };

static void warn_without_directory(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    rf_autofree char *group = rf_format("guests[%zu].settings.group", index);
    if (guest->recipe->wants_directory == RF_DIRECTORY_OPTIONAL && json_object_get(guest->asked->settings, "group"))
        rf_profile_problem(profile, warnings, group,
                           "is ignored without a domain controller; set `directory`, or remove this key");
    for (size_t i = 0; i < guest->recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &guest->recipe->settings[i];
        if (setting->type != &rf_setting_accounts || !setting->without_directory ||
            json_array_size(json_object_get(guest->settings, setting->name)))
            continue;
        rf_autofree char *key = rf_format("guests[%zu].settings.%s", index, setting->name);
        rf_profile_problem(profile, warnings, key,
                           "no user can log in to %s; list local users here, or set `directory`", guest->asked->name);
    }
}

static void warn_repository(const rf_profile *profile, const char *key, const char *repository, rf_problems *warnings)
{
    static const char plain[] = "rest:http://";
    if (repository && rf_starts_with(repository, plain))
        rf_profile_problem(profile, warnings, key,
                           "HTTP sends the backup server's credentials unencrypted; use `rest:https://` unless the "
                           "network is trusted");
    if (repository && *repository == '/')
        rf_profile_problem(profile, warnings, key,
                           "the node does not mount this path, and a lost server cannot be restored from it "
                           "unattended; for a NAS, use `sftp:USER@HOST:PATH` (see " RF_DOCS "/how-to/office.md)");
}

/* One restic process opens both ends of a copy, and it has one pair of S3 keys. */
static void warn_two_providers(const rf_profile *profile, rf_problems *warnings)
{
    if (!profile->backup.copy.repository)
        return;
    rf_autofree char *first = rf_repository_s3_provider(profile->backup.repository);
    rf_autofree char *second = rf_repository_s3_provider(profile->backup.copy.repository);
    if (first && second && strcmp(first, second) != 0)
        rf_profile_problem(profile, warnings, "backup.copy.repository",
                           "%s and %s get the same S3 keys; unless both accept them, use SFTP or REST for one of the "
                           "repositories",
                           first, second);
}

/* The firewall cannot match a host name. */
static void warn_named_members(const rf_profile *profile, rf_problems *warnings)
{
    for (size_t i = 0; profile->cluster.from.count && i < profile->cluster.nodes_count; i++) {
        const struct rf_cluster_node *node = &profile->cluster.nodes[i];
        if (!rf_ip_family(node->endpoint))
            rf_profile_problem(profile, warnings, "cluster.from",
                               "must include the address of %s, because its endpoint is a host name", node->id);
    }
}

static void warn_unprotected_directory(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    const struct rf_guest *member = guest->asked, *controller = guest->directory->asked;
    if (guest->directory->existing || controller->ha)
        return;
    const bool apart = member->node && controller->node && strcmp(member->node, controller->node) != 0;
    const char *protection = member->ha ? "ha" : "replicate";
    rf_autofree char *key = rf_format("guests[%zu].%s", index, protection);
    if (member->ha || (member->replicate.to && !controller->replicate.to && !apart))
        rf_profile_problem(
            profile, warnings, key,
            "nobody can log in to %s while the node of its domain controller is down; set `%s` on %s too", member->name,
            protection, controller->name);
}

/* Nextcloud accepts an invitation that it cannot send; the CRMs show their users an error. */
static void warn_without_mail(const rf_profile *profile, rf_problems *warnings)
{
    for (size_t i = 0; !profile->mail.server && i < profile->guests_count; i++) {
        rf_autofree char *key = rf_format("guests[%zu].recipe", i);
        if (strcmp(profile->guests[i].recipe, "nextcloud") == 0)
            rf_profile_problem(profile, warnings, key, "%s sends no invitations or notifications; add `mail`",
                               profile->guests[i].name);
    }
}

static void warn_relay_behind_vpn(const rf_profile *profile, rf_problems *warnings)
{
    rf_autofree char *host = rf_url_host(profile->mail.server ?: "");
    host[strcspn(host, ":")] = '\0';
    for (size_t i = 0; rf_ip_family(host) && i < profile->access.vpn.peers_count; i++) {
        const struct rf_peer *peer = &profile->access.vpn.peers[i];
        for (size_t k = 0; k < peer->networks.count; k++)
            if (rf_ip_overlap(host, peer->networks.items[k]))
                rf_profile_problem(profile, warnings, "mail.server",
                                   "%s is behind the VPN peer %s, which guests cannot connect to; use a public address",
                                   host, peer->name);
    }
}

static bool has_founder(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        if (strcmp(profile->cluster.nodes[i].id, profile->cluster.id) == 0)
            return true;
    return false;
}

static void warn_combinations(const rf_node_model *model, rf_problems *warnings)
{
    const rf_profile *profile = model->profile;
    const struct rf_uplink *uplink = &profile->network.uplink;
    const bool cluster = profile->cluster.id, vpn = rf_node_vpn(model);
    const bool only_static6 = rf_ip_family(uplink->address6) && strcmp(uplink->address ?: "", "none") == 0;
    const bool prunes = profile->backup.prune == RF_PRUNE_NODE ||
                        (profile->backup.copy.repository && profile->backup.copy.prune == RF_PRUNE_NODE);
    const struct {
        bool applies;
        const char *key, *text;
    } rows[] = {
        {(rf_ip_family(uplink->address) || only_static6) && !uplink->dns.count, "network.uplink",
         "a static address brings no DNS server, which updates, NTP and ACME need; set `dns`"},
        {!prunes && rf_node_child(rf_node_child(profile->document, "backup"), "keep"), "backup.keep",
         "is not applied with `prune: elsewhere`; set the retention on the backup server"},
        {profile->updates.window && !profile->updates.automatic, "updates.window",
         "with `automatic: false`, the node installs no updates to reboot for"},
        {cluster && !has_founder(profile), "cluster.id",
         "is no id in `nodes`, so no node founds this cluster; for a new one, use the first node's id"},
        {cluster && rf_node_needs_front(model) && !profile->cluster.front.switch_url, "cluster.front.switch_url",
         "is not set, so outside HTTPS and VPN access does not fail over, nor do public ports; update DNS or the "
         "provider's routing yourself when the front role moves"},
        {cluster && vpn && !profile->access.vpn.endpoint, "access.vpn.endpoint",
         "is not set, so VPN peers are tied to one node; set it to a name that follows the front role"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (rows[i].applies)
            rf_profile_problem(profile, warnings, rows[i].key, "%s", rows[i].text);
}

/* As by a gateway for browsers. */
static bool is_reached(const struct rf_node_guest *guest)
{
    const rf_profile *profile = guest->node->profile;
    for (const struct rf_guest *other = profile->guests; other < profile->guests + profile->guests_count; other++)
        for (size_t i = 0; i < other->reach_count; i++)
            if (strcmp(other->reach[i], guest->asked->name) == 0)
                return true;
    return false;
}

static bool has_drive_client(const struct rf_node_guest *server)
{
    for (size_t i = 0; i < server->node->guests_count; i++)
        if (server->node->guests[i].recipe->drives && !server->node->guests[i].recipe->serves_directory &&
            server->node->guests[i].directory == server->directory)
            return true;
    return false;
}

static void warn_guest(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const rf_profile *profile = guest->node->profile;
    rf_autofree char *key = rf_format("guests[%zu]", index);
    uint64_t bytes = 0;
    for (size_t i = 0;
         guest->asked->ha && !rf_profile_guest_shared(profile, guest->asked) && i < rf_guest_disk_count(guest); i++)
        bytes += rf_guest_disk_bytes(guest, i);
    if (profile->requires.storage && bytes > profile->requires.storage)
        rf_profile_problem(profile, warnings, key,
                           "`ha` allocates the whole disks of %s, which exceed `requires.storage`", guest->asked->name);
    if (guest->bridge || rf_node_vpn(guest->node) || is_reached(guest))
        return;
    if (guest->recipe->serves_drives && !has_drive_client(guest))
        rf_profile_problem(profile, warnings, key,
                           "no PC can reach %s; for a server in the office, bridge it before you install (" RF_DOCS
                           "/how-to/office.md), or add `access.vpn.peers`",
                           guest->asked->name);
    if (!rf_guest_foreign(guest) && rf_recipe_opens_to_vpn(guest->recipe, RDP_PORT))
        rf_profile_problem(profile, warnings, key, "nobody can reach %s; add `access.vpn.peers`", guest->asked->name);
}

static void warn_compose(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    rf_autofree char *key = rf_format("guests[%zu].settings.compose", index);
    rf_autojson json_t *stack = rf_stack_of(guest->node->profile, guest->asked, guest->recipe);
    rf_autojson json_t *found =
        stack ? json_incref(json_object_get(stack, "warnings")) : rf_compose_review(guest->settings, guest->address);
    for (size_t i = 0; i < json_array_size(found); i++)
        rf_profile_problem(guest->node->profile, warnings, key, "%s", json_string_value(json_array_get(found, i)));
}

static void warn_manifests(const struct rf_node_guest *guest, size_t index, rf_problems *warnings)
{
    const struct rf_recipe_setting *setting = rf_recipe_setting_named(guest->recipe, "manifests");
    const char *text = json_string_value(json_object_get(guest->settings, "manifests"));
    if (!text || !setting || setting->type != &rf_setting_manifests)
        return;
    rf_autofree char *key = rf_format("guests[%zu].settings.manifests", index);
    rf_autojson json_t *found = rf_manifests_warnings(text);
    for (size_t i = 0; i < json_array_size(found); i++)
        rf_profile_problem(guest->node->profile, warnings, key, "%s", json_string_value(json_array_get(found, i)));
}

static void warn_same_uuid(const rf_node_model *model, size_t index, rf_problems *warnings)
{
    const char *uuid = model->guests[index].recipe->smbios_uuid;
    rf_autofree char *key = rf_format("guests[%zu].settings.uuid", index);
    for (size_t i = 0; uuid && i < index; i++)
        if (strcasecmp(model->guests[i].recipe->smbios_uuid ?: "", uuid) == 0)
            rf_profile_problem(model->profile, warnings, key, "%s has the same UUID; remove it from a clone",
                               model->guests[i].asked->name);
}

static void warn_long_list(const rf_profile *profile, const char *key, const struct rf_disk_match *match,
                           unsigned disks, rf_problems *warnings)
{
    const size_t listed = MAX(match->serial.count, MAX(match->wwn.count, match->path.count));
    if (listed > disks)
        rf_profile_problem(profile, warnings, key, "lists %zu disks, but uses only %u; set `count` to use more", listed,
                           disks);
}

static void warn_long_lists(const rf_profile *profile, rf_problems *warnings)
{
    warn_long_list(profile, "storage.disks", &profile->storage.match, profile->storage.count + profile->storage.spares,
                   warnings);
    for (size_t i = 0; i < profile->storage.pools_count; i++) {
        const struct rf_pool *pool = &profile->storage.pools[i];
        rf_autofree char *key = rf_pool_key(profile, pool);
        warn_long_list(profile, key, &pool->match, pool->count + pool->spares, warnings);
    }
}

void rf_check_warnings(const rf_node_model *model, rf_problems *warnings)
{
    rf_deprecated_warn(model->profile, warnings);
    rf_check_example_key(model->profile, warnings);
    warn_repository(model->profile, "backup.repository", model->profile->backup.repository, warnings);
    warn_repository(model->profile, "backup.copy.repository", model->profile->backup.copy.repository, warnings);
    warn_long_lists(model->profile, warnings);
    warn_two_providers(model->profile, warnings);
    warn_named_members(model->profile, warnings);
    warn_without_mail(model->profile, warnings);
    warn_relay_behind_vpn(model->profile, warnings);
    warn_combinations(model, warnings);
    rf_warn_bridged(model, warnings);
    rf_warn_public(model, warnings);
    rf_warn_peer_users(model, warnings);
    rf_warn_unusable_names(model, warnings);
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_recipe_setting *compose = rf_recipe_setting_named(model->guests[i].recipe, "compose");
        warn_guest(&model->guests[i], i, warnings);
        warn_same_uuid(model, i, warnings);
        warn_manifests(&model->guests[i], i, warnings);
        if (compose && (compose->type == &rf_setting_compose || compose->type == &rf_setting_stack) &&
            !model->guests[i].asked->joins)
            warn_compose(&model->guests[i], i, warnings);
    }
    for (size_t i = 0; i < model->guests_count; i++)
        if (!model->guests[i].directory)
            warn_without_directory(&model->guests[i], i, warnings);
        else
            warn_unprotected_directory(&model->guests[i], i, warnings);
}
