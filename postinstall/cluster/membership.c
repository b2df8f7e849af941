/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/membership.h"

#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/keys.h"
#include "postinstall/cluster/sync.h"
#include "postinstall/cluster/ticket.h"
#include "postinstall/cluster/update.h"

#include <string.h>

static const char *const key_names[] = {"host_key", "client_key", "mesh_key"};

static json_t *section(json_t *bundle, const char *name)
{
    if (!json_is_object(json_object_get(bundle, name)))
        json_object_set_new(bundle, name, json_object());
    return json_object_get(bundle, name);
}

static int check_listed(const json_t *bundle, const char *node, rf_error **err)
{
    if (json_is_string(rf_bundle_entry(bundle, "nodes", node)))
        return 0;
    return rf_fail(err, RF_BAD_PROFILE, "%s is not in cluster.nodes; add it to the profile and apply that first",
                   node ? node : "the node");
}

/* A replicated disk outlives the node. */
static void mark_guests_lost(json_t *bundle, const char *node, const char *heir)
{
    const char *name;
    json_t *guest;
    json_object_foreach(json_object_get(bundle, "guests"), name, guest)
    {
        const json_t *ha = json_object_get(guest, "ha");
        if (rf_same(rf_json_string(guest, "node"), node) && (!ha || rf_same(rf_json_string(ha, "state"), "enabling")))
            json_object_update_new(guest, json_pack("{s:s,s:b}", "node", heir, "lost", true));
    }
}

static int revoke_keys(const struct rf_change *change, const char *node, rf_error **err)
{
    json_t *member = rf_bundle_entry(change->bundle, "members", node);
    if (!rf_json_true(change->args, "replace"))
        return rf_fail(err, RF_BAD_MACHINE, "%s is already a member; if it is being rebuilt, add --replace", node);
    if (rf_same(node, rf_json_string(change->bundle, "leader")) || rf_rpc_result(change->answers, node))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s is still running; drain it if you can, and power it off before replacing it", node);
    for (size_t i = 0; i < RF_COUNT(key_names); i++)
        json_object_del(member, key_names[i]);
    json_object_del(json_object_get(change->bundle, "joining"), node);
    mark_guests_lost(change->bundle, node, node);
    return 0;
}

int rf_edit_ticket(const struct rf_change *change, rf_error **err)
{
    const char *node = rf_json_string(change->args, "node");
    const json_t *member = rf_bundle_entry(change->bundle, "members", node);
    if (check_listed(change->bundle, node, err) < 0)
        return -1;
    if (!member && rf_json_true(change->args, "replace"))
        return rf_fail(err, RF_BAD_MACHINE, "%s is not a member, so there is nothing to replace; omit --replace", node);
    if (json_object_get(member, "client_key") && revoke_keys(change, node, err) < 0)
        return -1;
    json_object_set(section(change->bundle, "tickets"), node, json_object_get(change->args, "ticket"));
    return 0;
}

static json_t *find_ticket(const json_t *bundle, const char *id, const char **ret_node)
{
    json_t *ticket;
    json_object_foreach(json_object_get(bundle, "tickets"), *ret_node, ticket)
    {
        if (rf_same(rf_json_string(ticket, "id"), id))
            return ticket;
    }
    return NULL;
}

static size_t keys_in_common(const json_t *member, const json_t *keys)
{
    size_t count = 0;
    for (size_t i = 0; i < RF_COUNT(key_names); i++)
        count += rf_same(rf_json_string(member, key_names[i]), rf_json_string(keys, key_names[i]));
    return count;
}

static int check_keys(const json_t *bundle, const json_t *keys, rf_error **err)
{
    const char *id;
    json_t *member;
    if (!rf_key_is_ssh(rf_json_string(keys, "host_key")) || !rf_key_is_ssh(rf_json_string(keys, "client_key")) ||
        !rf_key_is_mesh(rf_json_string(keys, "mesh_key")))
        return rf_fail(err, RF_BAD_MACHINE, "the joining node sent invalid keys");
    json_object_foreach(json_object_get(bundle, "members"), id, member)
    {
        if (keys_in_common(member, keys))
            return rf_fail(err, RF_BAD_MACHINE, "the joining node has the keys of %s; install it instead of cloning",
                           id);
    }
    return 0;
}

static int check_joiner(const json_t *bundle, const json_t *joiner, rf_error **err)
{
    const char *version = rf_json_string(joiner, "version");
    if (!rf_same(version, RF_VERSION))
        return rf_fail(err, RF_BAD_MACHINE,
                       "version mismatch: the leader runs Richtfest " RF_VERSION " and the joining node %.32s; "
                       "upgrade the older one",
                       version ? version : "an unknown version");
    if (rf_json_true(joiner, "encrypted") != rf_json_true(bundle, "encrypted"))
        return rf_fail(err, RF_BAD_MACHINE,
                       "every member stores all secrets, so all or none must be encrypted; reinstall the joining node "
                       "%s storage.encryption",
                       rf_json_true(bundle, "encrypted") ? "with" : "without");
    return check_keys(bundle, json_object_get(joiner, "keys"), err);
}

/* 0 if the cluster is full. */
static json_int_t free_index(const json_t *members)
{
    for (json_int_t index = 1; index <= RF_CLUSTER_NODES_MAX; index++) {
        const char *id;
        json_t *member;
        bool taken = false;
        json_object_foreach((json_t *)members, id, member)
        {
            taken |= rf_json_integer(member, "index", 0) == index;
        }
        if (!taken)
            return index;
    }
    return 0;
}

static int add_member(json_t *bundle, const char *node, const json_t *keys, rf_error **err)
{
    json_t *members = section(bundle, "members");
    const json_t *former = json_object_get(members, node);
    const json_int_t index = rf_json_integer(former, "index", free_index(members));
    if (!index)
        return rf_fail(err, RF_BAD_MACHINE, "the cluster already has %d members", RF_CLUSTER_NODES_MAX);
    json_t *member =
        json_pack("{s:I,s:I,s:O}", "index", index, "generation", rf_json_integer(former, "generation", 0) + 1,
                  "endpoint", rf_bundle_entry(bundle, "nodes", node));
    for (size_t i = 0; i < RF_COUNT(key_names); i++)
        json_object_set(member, key_names[i], json_object_get(keys, key_names[i]));
    json_object_set_new(members, node, member);
    json_object_set_new(section(bundle, "joining"), node, json_true());
    return 0;
}

/* 1 if the ticket admits the joiner, 0 if it has done so already. */
static int check_ticket(const json_t *bundle, const char *id, const json_t *joiner, rf_error **err)
{
    const char *node;
    const json_t *ticket = find_ticket(bundle, id, &node), *keys = json_object_get(joiner, "keys");
    if (!ticket)
        return rf_fail(err, RF_BAD_MACHINE, "the ticket was superseded or revoked; use the newest one");
    if (!rf_same(rf_json_string(joiner, "node"), node))
        return rf_fail(err, RF_BAD_MACHINE, "the ticket is only valid for node %s", node);
    if (rf_json_true(ticket, "used")) {
        if (keys_in_common(rf_bundle_entry(bundle, "members", node), keys) == RF_COUNT(key_names))
            return 0; /* the same machine resumes an interrupted join */
        return rf_fail(err, RF_BAD_MACHINE,
                       "the ticket was already used by another installation; if %s was reinstalled, run `richtfest "
                       "cluster ticket %s --replace` on a member",
                       node, node);
    }
    const struct rf_ticket expiry = {.node = node, .expires = (time_t)rf_json_integer(ticket, "expires", 0)};
    rf_autoerror rf_error *expired = NULL;
    if (rf_ticket_check_expiry(&expiry, &expired) < 0)
        return rf_fail_as(err, RF_BAD_MACHINE, expired);
    return 1;
}

int rf_edit_admit(const struct rf_change *change, rf_error **err)
{
    const char *node, *id = rf_json_string(change->args, "ticket");
    const json_t *joiner = json_object_get(change->args, "joiner");
    const int valid = check_ticket(change->bundle, id, joiner, err);
    if (valid <= 0)
        return valid;
    json_t *ticket = find_ticket(change->bundle, id, &node);
    if (check_listed(change->bundle, node, err) < 0 || check_joiner(change->bundle, joiner, err) < 0 ||
        add_member(change->bundle, node, json_object_get(joiner, "keys"), err) < 0)
        return -1;
    json_object_set(rf_bundle_entry(change->bundle, "members", node), "level", json_object_get(joiner, "level"));
    json_object_set_new(ticket, "used", json_true());
    return 0;
}

static bool holds_replica(const json_t *guest, const char *node)
{
    const json_t *nodes = json_object_get(json_object_get(guest, "ha"), "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (rf_same(json_string_value(json_array_get(nodes, i)), node))
            return true;
    return false;
}

/* The standby's copy may be all that is left of a guest whose disks are lost, or whose host does not answer. */
static bool holds_last_copy(const struct rf_change *change, const json_t *guest, const char *node)
{
    const char *host = rf_json_string(guest, "node");
    if (!host || !rf_same(rf_json_string(guest, "standby"), node))
        return false;
    return rf_json_true(guest, "lost") ||
           (!rf_same(host, rf_json_string(change->bundle, "leader")) && !rf_rpc_result(change->answers, host));
}

static int check_guests(const struct rf_change *change, const char *node, rf_error **err)
{
    rf_autofree char *hosted = NULL;
    const char *name;
    json_t *guest;
    json_object_foreach(json_object_get(change->bundle, "guests"), name, guest)
    {
        const json_t *move = json_object_get(guest, "move");
        if (rf_same(rf_json_string(move, "from"), node) || rf_same(rf_json_string(move, "to"), node))
            return rf_fail(err, RF_BAD_MACHINE, "%s takes part in an unfinished move of %s; complete that first", node,
                           name);
        if (holds_replica(guest, node))
            return rf_fail(err, RF_BAD_MACHINE,
                           "%s holds a replica of %s; apply `ha: false` for that guest first, or replace the node",
                           node, name);
        if (holds_last_copy(change, guest, node) && !rf_json_string(change->args, "heir"))
            return rf_fail(
                err, RF_BAD_MACHINE,
                "%s may have the only copy of %s; run `richtfest guest failover %s` there and move the guest "
                "away, or add --abandon-guests to give the copy up",
                node, name, name);
        if (rf_same(rf_json_string(guest, "node"), node))
            rf_append(&hosted, "%s%s", hosted ? ", " : "", name);
    }
    if (hosted && rf_rpc_result(change->answers, node))
        return rf_fail(err, RF_BAD_MACHINE, "%s still hosts %s; run `richtfest cluster drain %s` first", node, hosted,
                       node);
    if (hosted && !rf_json_string(change->args, "heir"))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s is unreachable and hosts %s; if it is permanently off, add --abandon-guests", node, hosted);
    return 0;
}

int rf_edit_remove(const struct rf_change *change, rf_error **err)
{
    static const char *const sections[] = {"members", "joining", "tickets"};
    const char *node = rf_json_string(change->args, "node");
    if (!rf_bundle_entry(change->bundle, "members", node) && !rf_bundle_entry(change->bundle, "tickets", node))
        return rf_fail(err, RF_BAD_MACHINE, "%s is not a member; see `richtfest status --cluster`", node ? node : "-");
    if (rf_same(node, rf_json_string(change->bundle, "leader")))
        return rf_fail(err, RF_BAD_MACHINE, "%s is the leader; run `richtfest cluster takeover` on another node first",
                       node);
    if (rf_bundle_entry(change->bundle, "members", node)) {
        if (check_guests(change, node, err) < 0)
            return -1;
        mark_guests_lost(change->bundle, node, rf_json_string(change->args, "heir"));
    }
    for (size_t i = 0; i < RF_COUNT(sections); i++)
        json_object_del(json_object_get(change->bundle, sections[i]), node);
    json_object_del(rf_bundle_entry(change->bundle, "settings", "drained"), node);
    return 0;
}

char *rf_cluster_ticket(const rf_cluster *cluster, rf_runner *runner, const struct rf_ticket_order *order,
                        rf_error **err)
{
    char id[RF_UUID_TEXT];
    rf_uuid_random(id);
    rf_autosecret char *seed = rf_key_seed_new();
    rf_autofree char *key = rf_key_public(seed);
    const time_t expires = time(NULL) + order->seconds;
    rf_autojson json_t *args = json_pack(
        "{s:s,s:b,s:b,s:s*,s:{s:s,s:s,s:I}}", "node", order->node, "replace", order->replace, "minority", order->force,
        "without", order->replace ? order->node : NULL, "ticket", "id", id, "key", key, "expires", (json_int_t)expires);
    if (rf_leader_submit(cluster, runner, "ticket", rf_edit_ticket, args, err) < 0)
        return NULL;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(cluster->root, err);
    if (!fresh)
        return NULL;
    const struct rf_cluster_member *leader = fresh->leader;
    return rf_ticket_text(&(struct rf_ticket){fresh->id, order->node, leader->id, leader->endpoint, leader->host_key,
                                              seed, expires, NULL});
}

static json_t *removal_args(const rf_cluster *cluster, const struct rf_removal *removal, rf_error **err)
{
    if (rf_same(removal->node, cluster->self->id)) {
        rf_fail(err, RF_BAD_MACHINE, "a node cannot remove itself; run this command on a member that stays");
        return NULL;
    }
    json_t *args = json_pack("{s:s,s:s,s:b,s:s*}", "node", removal->node, "without", removal->node, "minority",
                             removal->force, "heir", removal->abandon ? cluster->self->id : NULL);
    return args ?: json_object();
}

int rf_cluster_may_remove(const rf_cluster *cluster, rf_runner *runner, const struct rf_removal *removal,
                          rf_error **err)
{
    rf_autojson json_t *args = removal_args(cluster, removal, err), *answers = NULL;
    if (!args || rf_cluster_sync(cluster, runner, &answers, err) < 0)
        return -1;
    rf_autojson json_t *copy = rf_cluster_bundle_read(cluster->root, err);
    return copy ? rf_edit_remove(&(struct rf_change){copy, args, answers}, err) : -1;
}

int rf_cluster_remove(const rf_cluster *cluster, rf_runner *runner, const struct rf_removal *removal, rf_error **err)
{
    rf_autojson json_t *args = removal_args(cluster, removal, err);
    return args ? rf_leader_submit(cluster, runner, "remove", rf_edit_remove, args, err) : -1;
}

int rf_verb_ticket(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return rf_leader_commit(request, rf_edit_ticket, ret_result, err);
}

int rf_verb_admit(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return rf_leader_commit(request, rf_edit_admit, ret_result, err);
}

int rf_verb_remove(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return rf_leader_commit(request, rf_edit_remove, ret_result, err);
}

/* The reply holds no secret. The joiner fetches the bundle with its permanent key, which proves that it owns it. */
int rf_verb_join(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    rf_autojson json_t *bundle = rf_cluster_bundle_read(request->cluster->root, err);
    if (!bundle || check_ticket(bundle, request->ticket, request->args, err) < 0) /* without the leader's lock */
        return -1;
    rf_autojson json_t *args = json_pack("{s:s,s:O}", "ticket", request->ticket, "joiner", request->args);
    return rf_leader_submit(request->cluster, request->runner, "admit", rf_edit_admit, args, err);
}
