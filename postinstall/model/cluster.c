/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/cluster.h"

#include "base/core/address.h"
#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "postinstall/model/record.h"

#include <string.h>

json_t *rf_cluster_bundle_read(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_BUNDLE, root);
    rf_autosecret char *text = NULL;
    if (rf_read_file(path, RF_CLUSTER_BUNDLE_MAX, &text, NULL, err) < 0)
        return NULL;
    rf_autojson json_t *bundle = json_loads(text, 0, NULL); /* jansson's messages would quote secrets */
    const json_int_t format = rf_json_integer(bundle, "format", 0);
    if (format == RF_CLUSTER_FORMAT && rf_json_string(bundle, "id"))
        return RF_STEAL(bundle);
    if (format > RF_CLUSTER_FORMAT)
        rf_fail(err, RF_FAILED, "%s has format %lld; upgrade Richtfest on this node", path, (long long)format);
    else
        rf_fail(err, RF_FAILED, "%s is damaged; replace it with a copy from another member", path);
    return NULL;
}

json_t *rf_cluster_bundle_public(const json_t *bundle)
{
    static const char *const keys[] = {"id",      "epoch",  "serial",   "leader",         "subnet", "encrypted",
                                       "members", "guests", "settings", "profile_digest", "nodes",  "joining"};
    json_t *shared = json_object();
    for (size_t i = 0; i < RF_COUNT(keys); i++)
        if (json_object_get(bundle, keys[i]))
            json_object_set(shared, keys[i], json_object_get(bundle, keys[i]));
    return shared;
}

static void add_recovery(json_t *facts, const char *root)
{
    rf_autojson json_t *recovery = rf_record_load(rf_record(root, RF_REC_RECOVERY, NULL));
    const json_t *bundle = json_object_get(recovery, "bundle");
    if (!bundle)
        return;
    json_object_set_new(facts, "cluster", rf_cluster_bundle_public(bundle));
    json_object_set_new(json_object_get(facts, "cluster"), "recovers", json_true());
}

void rf_cluster_facts(json_t *facts, const char *root)
{
    rf_autofree char *path = rf_format("%s" RF_CLUSTER_BUNDLE, root), *ticket = rf_format("%s" RF_CLUSTER_TICKET, root);
    if (!rf_exists(path)) {
        if (rf_exists(ticket))
            json_object_set_new(facts, "cluster", json_pack("{s:b}", "ticket", true));
        else
            add_recovery(facts, root);
        return;
    }
    rf_autoerror rf_error *error = NULL;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(root, &error);
    rf_autofree char *why = rf_error_text(error);
    json_object_set_new(facts, "cluster", bundle ? rf_cluster_bundle_public(bundle) : json_pack("{s:s}", "error", why));
    rf_autofree char *confirmed = rf_format("%s" RF_CLUSTER_CONFIRMED, root);
    if (!rf_exists(confirmed))
        json_object_set_new(json_object_get(facts, "cluster"), "unconfirmed", json_true());
    rf_autofree char *alone = rf_format("%s" RF_CLUSTER_ALONE, root);
    if (!rf_exists(confirmed) && rf_exists(alone))
        json_object_set_new(json_object_get(facts, "cluster"), "alone", json_true());
}

/* A copy that lives as long as the view. */
static const char *keep(rf_cluster *cluster, const char *text)
{
    json_t *copy = json_string_nocheck(text ? text : "");
    json_array_append_new(cluster->strings, copy);
    return json_string_value(copy);
}

static void mesh_address(const rf_profile *profile, unsigned index, char ret_address[16])
{
    const struct rf_subnet subnet = rf_subnet_read(profile->cluster.subnet ? profile->cluster.subnet : "");
    rf_autofree char *address = rf_subnet_address(&subnet, index);
    snprintf(ret_address, 16, "%s", address);
}

static void add_member(rf_cluster *cluster, const rf_profile *profile, const char *id, unsigned index,
                       const json_t *entry)
{
    const struct rf_cluster_node *listed = rf_profile_cluster_node(profile, id);
    struct rf_cluster_member *member = &cluster->members[cluster->members_count++];
    *member = (struct rf_cluster_member){
        .id = keep(cluster, id),
        .index = index,
        .generation = (unsigned)rf_json_integer(entry, "generation", 1),
        .level = entry ? (unsigned)rf_json_integer(entry, "level", 0) : RF_CLUSTER_LEVEL,
        /* The profile wins, so that a node whose address has changed can be reached to publish that change. */
        .endpoint = keep(cluster, listed && listed->endpoint ? listed->endpoint : rf_json_string(entry, "endpoint")),
        .mesh_key = rf_json_string(entry, "mesh_key"),
        .host_key = rf_json_string(entry, "host_key"),
        .client_key = rf_json_string(entry, "client_key"),
    };
    mesh_address(profile, index, member->address);
}

static void add_members(rf_cluster *cluster, const rf_profile *profile)
{
    const char *id;
    json_t *entry;
    for (unsigned index = 1; index <= RF_CLUSTER_NODES_MAX; index++)
        json_object_foreach(json_object_get(cluster->shared, "members"), id, entry)
        {
            if (rf_json_integer(entry, "index", 0) == index && cluster->members_count < RF_CLUSTER_NODES_MAX)
                add_member(cluster, profile, id, index, entry);
        }
    cluster->leader = rf_cluster_member(cluster, rf_json_string(cluster->shared, "leader"));
    if (rf_cluster_member(cluster, profile->node.id))
        return;
    cluster->state = RF_CLUSTER_REMOVED;
    cluster->members_count = 0;
    cluster->leader = NULL;
    add_member(cluster, profile, profile->node.id, 0, NULL);
}

static void add_newcomer(rf_cluster *cluster, const rf_profile *profile)
{
    const bool founds = json_object_get(cluster->shared, "recovers") ||
                        (strcmp(cluster->id, profile->node.id) == 0 && !json_object_get(cluster->shared, "ticket"));
    cluster->state = founds ? RF_CLUSTER_FOUNDING : RF_CLUSTER_JOINING;
    add_member(cluster, profile, profile->node.id, founds ? 1 : 0, NULL);
    cluster->leader = founds ? cluster->members : NULL;
}

static void add_witness(rf_cluster *cluster, const rf_profile *profile)
{
    cluster->witness_storage = (struct rf_cluster_member){
        .id = "witness",
        .index = RF_CLUSTER_WITNESS_INDEX,
        .generation = 1,
        .endpoint = keep(cluster, profile->cluster.witness.endpoint),
        .mesh_key = rf_json_string(rf_cluster_setting(cluster, "witness"), "mesh_key"),
    };
    mesh_address(profile, RF_CLUSTER_WITNESS_INDEX, cluster->witness_storage.address);
    cluster->witness = &cluster->witness_storage;
}

static void check_profile(const rf_cluster *cluster, const rf_profile *profile, rf_problems *problems)
{
    const char *subnet = rf_json_string(cluster->shared, "subnet");
    if (!profile->cluster.id || strcmp(profile->cluster.id, cluster->id) != 0) {
        rf_profile_problem(profile, problems, "cluster.id",
                           "this node belongs to cluster %s; the id cannot be changed or removed", cluster->id);
        return;
    }
    if (subnet && profile->cluster.subnet && strcmp(subnet, profile->cluster.subnet) != 0)
        rf_profile_problem(profile, problems, "cluster.subnet", "the cluster uses %s, which cannot be changed", subnet);
    for (size_t i = 0; i < cluster->members_count; i++)
        if (!rf_profile_cluster_node(profile, cluster->members[i].id))
            rf_profile_problem(profile, problems, "cluster.nodes",
                               "%s is a member; list it, or run `richtfest cluster remove %s` first",
                               cluster->members[i].id, cluster->members[i].id);
}

rf_cluster *rf_cluster_new(const rf_profile *profile, const json_t *facts, const char *root, rf_problems *problems)
{
    json_t *known = json_object_get(facts, "cluster");
    const char *stored_id = rf_json_string(known, "id");
    if (rf_json_string(known, "error"))
        rf_problem(problems, "cluster", "%s", rf_json_string(known, "error"));
    if (!profile->cluster.id && !stored_id)
        return NULL;
    rf_cluster *cluster = rf_alloc(sizeof(*cluster));
    cluster->strings = json_array();
    cluster->replicated = json_object();
    for (size_t i = 0; i < profile->guests_count; i++)
        if (profile->guests[i].replicate.to)
            json_object_set_new(cluster->replicated, profile->guests[i].name, json_true());
    cluster->shared = known ? json_deep_copy(known) : json_object();
    cluster->id = keep(cluster, stored_id ? stored_id : profile->cluster.id);
    cluster->root = keep(cluster, root);
    cluster->state = RF_CLUSTER_MEMBER;
    if (stored_id) {
        add_members(cluster, profile);
        check_profile(cluster, profile, problems);
    } else {
        add_newcomer(cluster, profile);
    }
    cluster->self = rf_cluster_member(cluster, profile->node.id);
    if (profile->cluster.witness.endpoint && cluster->leader)
        add_witness(cluster, profile);
    mesh_address(profile, RF_CLUSTER_FRONT_INDEX, cluster->front_address);
    return cluster;
}

rf_profile *rf_stored_profile(const char *root, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_STATE_PROFILE, root);
    rf_autoproblems rf_problems ignored = {0};
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, RF_PROFILE_MAX, &text, &size, err) < 0)
        return NULL;
    rf_profile *profile = rf_profile_glean(path, text, size, &ignored);
    if (!profile)
        rf_fail(err, RF_BAD_PROFILE, "cannot read node.id; run `richtfest check %s`", path);
    return profile;
}

rf_cluster *rf_cluster_load(const char *root, rf_error **err)
{
    rf_autoprofile rf_profile *profile = rf_private_there(root, err) < 0 ? NULL : rf_stored_profile(root, err);
    if (!profile)
        return NULL;
    rf_autoproblems rf_problems ignored = {0};
    rf_autojson json_t *facts = json_object();
    rf_cluster_facts(facts, root);
    rf_autocluster rf_cluster *cluster = rf_cluster_new(profile, facts, root, &ignored);
    const char *damage = rf_json_string(json_object_get(facts, "cluster"), "error");
    if (damage)
        rf_fail(err, RF_FAILED, "%s", damage);
    else if (!cluster)
        rf_fail(err, RF_BAD_MACHINE, "this node is standalone: its profile has no `cluster` section");
    else if (cluster->state == RF_CLUSTER_REMOVED)
        rf_fail(err, RF_BAD_MACHINE, "this node was removed from cluster %s", cluster->id);
    else if (cluster->state != RF_CLUSTER_MEMBER || !cluster->leader)
        rf_fail(err, RF_BAD_MACHINE, "this node is not a member of cluster %s yet; see `richtfest status`",
                cluster->id);
    else
        return RF_STEAL(cluster);
    return NULL;
}

void rf_cluster_free(rf_cluster *cluster)
{
    if (!cluster)
        return;
    json_decref(cluster->shared);
    json_decref(cluster->strings);
    json_decref(cluster->replicated);
    free(cluster);
}

bool rf_cluster_confirmed(const rf_cluster *cluster)
{
    return cluster->leader && !json_object_get(cluster->shared, "unconfirmed");
}

bool rf_cluster_guest_confirmed(const rf_cluster *cluster, const char *name)
{
    const json_t *entry = rf_cluster_guest(cluster, name);
    if (rf_cluster_confirmed(cluster))
        return true;
    /* Any other key ("move", "ha", a replica) means that the guest's disk may also be on the other node. */
    const size_t plain = 1U + (json_object_get(entry, "address") != NULL) + (json_object_get(entry, "lost") != NULL);
    return cluster->leader && json_object_get(cluster->shared, "alone") && rf_json_string(entry, "node") &&
           json_object_size(entry) <= plain && !json_object_get(cluster->replicated, name);
}

const struct rf_cluster_member *rf_cluster_member(const rf_cluster *cluster, const char *id)
{
    for (size_t i = 0; cluster && id && i < cluster->members_count; i++)
        if (strcmp(cluster->members[i].id, id) == 0)
            return &cluster->members[i];
    return NULL;
}

bool rf_cluster_member_supports(const rf_cluster *cluster, const char *id, unsigned level)
{
    const struct rf_cluster_member *member = rf_cluster_member(cluster, id);
    return member && member->level >= level;
}

bool rf_cluster_all_support(const rf_cluster *cluster, unsigned level)
{
    for (size_t i = 0; cluster && i < cluster->members_count; i++)
        if (cluster->members[i].level < level)
            return false;
    return true;
}

char *rf_cluster_repository_tag(const rf_profile *profile)
{
    char digest[RF_SHA256_HEX];
    const char *repository = profile->backup.repository;
    if (!repository)
        return NULL;
    rf_autofree char *use = rf_format("%s\n%s\n%d %d", repository, *repository == '/' ? profile->node.id : "",
                                      (int)profile->backup.prune, profile->backup.read_only);
    rf_sha256(use, strlen(use), digest);
    return rf_format("%.16s", digest);
}

bool rf_cluster_maintains_repository(const rf_cluster *cluster, const rf_profile *profile)
{
    rf_autofree char *own = rf_cluster_repository_tag(profile);
    const struct rf_cluster_member *chosen = NULL;
    for (size_t i = 0; cluster && own && i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const json_t *entry = json_object_get(json_object_get(cluster->shared, "members"), member->id);
        const char *tag = member == cluster->self ? own
                          : member->client_key    ? rf_json_string(entry, "repository")
                                                  : NULL;
        if (tag && strcmp(tag, own) == 0 && (!chosen || member == cluster->leader))
            chosen = member;
    }
    return !chosen || chosen == cluster->self;
}

const json_t *rf_cluster_guest(const rf_cluster *cluster, const char *name)
{
    return cluster ? json_object_get(json_object_get(cluster->shared, "guests"), name) : NULL;
}

struct rf_guest_entry rf_guest_entry_of(const json_t *entry)
{
    return (struct rf_guest_entry){
        .recorded = entry != NULL,
        .host = rf_json_string(entry, "node"),
        .standby = rf_json_string(entry, "standby"),
        .former = rf_json_string(entry, "stale"),
        .pool = rf_json_string(entry, "pool"),
        .lost = rf_json_true(entry, "lost"),
        .move = json_object_get(entry, "move"),
        .moving_to = rf_json_string(json_object_get(entry, "move"), "to"),
        .ha = json_object_get(entry, "ha"),
    };
}

struct rf_guest_entry rf_cluster_entry(const rf_cluster *cluster, const char *name)
{
    return rf_guest_entry_of(rf_cluster_guest(cluster, name));
}

const char *rf_cluster_placement(const rf_cluster *cluster, const char *name)
{
    return rf_json_string(rf_cluster_guest(cluster, name), "node");
}

const char *rf_cluster_pool_guest(const rf_cluster *cluster, const char *pool)
{
    const char *name;
    json_t *entry;
    json_object_foreach(json_object_get(cluster->shared, "guests"), name, entry)
    {
        if (rf_json_is(entry, "pool", pool))
            return name;
    }
    return NULL;
}

const json_t *rf_cluster_setting(const rf_cluster *cluster, const char *key)
{
    return cluster ? json_object_get(json_object_get(cluster->shared, "settings"), key) : NULL;
}

static const char *avoid_drained(const rf_cluster *cluster, const char *home)
{
    const json_t *drained = rf_cluster_setting(cluster, "drained");
    for (size_t i = 0; json_object_get(drained, home) && i < cluster->members_count; i++)
        if (!json_object_get(drained, cluster->members[i].id))
            return cluster->members[i].id;
    return home;
}

const char *rf_cluster_host(const rf_cluster *cluster, const rf_profile *profile, const struct rf_guest *guest,
                            bool exists_here)
{
    const char *recorded = rf_cluster_placement(cluster, guest->name);
    /* A node that hosts guests cannot be removed. So a host that is no member has never joined or created the guest. */
    if (recorded && json_object_get(json_object_get(cluster->shared, "members"), recorded))
        return recorded;
    if (cluster && cluster->state == RF_CLUSTER_FOUNDING && exists_here)
        return cluster->self->id;
    const char *home = rf_profile_home(profile, guest);
    return guest->node || guest->bridge ? home : avoid_drained(cluster, home);
}

json_t *rf_cluster_addresses(const rf_cluster *cluster, const json_t *local)
{
    json_t *addresses = local ? json_deep_copy(local) : json_object(), *entry;
    const char *name;
    json_object_foreach(cluster ? json_object_get(cluster->shared, "guests") : NULL, name, entry)
    {
        if (rf_json_string(entry, "address"))
            json_object_set(addresses, name, json_object_get(entry, "address"));
    }
    return addresses;
}
