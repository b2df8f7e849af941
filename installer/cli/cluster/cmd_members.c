/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster ticket and remove. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "installer/run/audit.h"
#include "postinstall/ceph/maintain.h"
#include "postinstall/cluster/membership.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/ticket.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/converge.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/update/turn.h"

#include <ctype.h>
#include <string.h>

#define FORCE_HELP "proceed without a majority; confirms that all unreachable nodes are powered off"

/* The word names a node. */
static int check_node(struct rf_call *call)
{
    bool valid = *call->words[0];
    for (const char *c = call->words[0]; *c; c++)
        valid &= isascii(*c) && isgraph(*c);
    return valid ? 0 : rf_wrong_words(call);
}

/* Synchronized first, so that the request goes to the current leader. */
static rf_cluster *open_cluster(rf_runner *runner, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster || (cluster->leader != cluster->self && rf_cluster_sync(cluster, runner, NULL, err) < 0))
        return NULL;
    return rf_cluster_load("", err);
}

/* Without the member, this node may be a majority and start its guests. */
static int check_placement(const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    if (cluster->state != RF_CLUSTER_MEMBER || rf_cluster_confirmed(cluster))
        return 0;
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = "version"});
    return rf_cluster_refuse_stale(cluster, answers, err);
}

static void print_lost(const char *host)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", NULL);
    const char *name;
    json_t *guest;
    json_object_foreach(cluster ? json_object_get(cluster->shared, "guests") : NULL, name, guest)
    {
        if (!json_object_get(guest, "lost") || !rf_json_is(guest, "node", host))
            continue;
        const char *pool = rf_json_string(guest, "pool");
        if (pool)
            fprintf(stderr,
                    "%s stays in pool %s: `richtfest apply --node` on %s takes it over if the profile lists it. "
                    "Restore it only if that fails.\n",
                    name, pool, host);
        else
            fprintf(stderr, "The disk of %s is lost: run `richtfest guest recover %s` on %s, or delete that guest.\n",
                    name, name, host);
    }
}

struct options {
    const char *expires, *output;
    struct rf_ticket_order order;
};

/* A replaced node is presumed dead, so this is no refusal. It must be asked before its key is revoked. */
static void warn_of_copies(rf_runner *runner, const char *name)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_open_partly(&node, NULL) == 0 && rf_copies_check_removal(node.model, runner, name, NULL) < 0)
        fprintf(stderr,
                "richtfest: warning: %s may have the only copy of a guest whose disks are unavailable; if its disks "
                "can be read, save " RF_COPIES_DIR " before you install it again\n",
                name);
}

static int check_ticket(struct rf_call *call)
{
    struct options *options = call->options;
    options->order.node = call->words[0];
    if (check_node(call) < 0)
        return -1;
    if (options->order.force && !options->order.replace)
        return rf_usage(call, "--force requires --replace");
    if (rf_ticket_lifetime(options->expires, &options->order.seconds, &call->error) < 0)
        return rf_wrap(&call->error, "--expires");
    return 0;
}

static int issue(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_ticket_order *order = &options->order;
    rf_runner *runner = rf_call_runner(call);
    rf_autocluster rf_cluster *cluster = open_cluster(runner, err);
    if (cluster && order->replace && check_placement(cluster, runner, err) < 0)
        return -1;
    if (cluster && order->replace)
        warn_of_copies(runner, order->node);
    rf_autosecret char *ticket = cluster ? rf_cluster_ticket(cluster, runner, order, err) : NULL;
    if (!ticket)
        return -1;
    rf_autofree char *date = rf_date_text(time(NULL) + order->seconds);
    rf_audit("cluster-ticket", "issued a ticket for %s, valid until %s", order->node, date);
    rf_autosecret char *line = rf_format("%s\n", ticket);
    if (!options->output)
        fputs(line, stdout);
    else if (rf_write_file(options->output, line, strlen(line), 0600, err) < 0)
        return rf_wrap(err, "cannot save the ticket; repeat the command");
    fprintf(stderr, "The ticket lets %s join once, until %s. Keep it secret: it gives access to the whole cluster.\n",
            order->node, date);
    print_lost(order->node);
    return 0;
}

const struct rf_subcommand rf_cmd_cluster_ticket = {
    RF_COMMAND("cluster ticket", "NODE [--expires DURATION] [--replace [--force]] [--output FILE]", issue),
    .summary = "create a one-time ticket that lets a node join",
    .help = "NODE must be listed in cluster.nodes. A new ticket revokes an earlier one for the same node.\n"
            "Use it with `image customize --ticket`, `install --ticket` or `cluster join`.\n",
    RF_OPTIONS(RF_TEXT(expires, "expires", "DURATION", "set the lifetime: 30m, 24h (default), 7d"),
               RF_FLAG(order.replace, "replace",
                       "rebuild a member that is powered off: revoke its keys and mark its guests' disks as lost",
                       .effects = RF_DESTROYS_DATA),
               RF_FLAG(order.force, "force", FORCE_HELP),
               RF_TEXT(output, "output", "FILE", "write the ticket to FILE, with mode 0600", .effects = RF_USES_FILES)),
    RF_DEFAULTS(.expires = "24h"),
    .words = {1, 1, "expected one node id"},
    .check = check_ticket,
    .access = RF_ACCESS_NODE,
    .effects = RF_REVEALS_SECRETS | RF_CHANGES_CLUSTER,
};

/* A member whose own profile is broken can still remove another. */
static int check_copies(rf_runner *runner, const struct rf_removal *removal, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (removal->abandon || rf_on_node_open_partly(&node, NULL) < 0)
        return 0;
    return rf_copies_check_removal(node.model, runner, removal->node, err);
}

static void print_kept(const char *node, const json_t *paths)
{
    if (json_array_size(paths))
        fprintf(stderr,
                "richtfest: warning: these disks on %s may hold writes that exist nowhere else; save them first:\n",
                node);
    for (size_t i = 0; i < json_array_size(paths); i++) {
        rf_autofree char *path = rf_strdup(json_string_value(json_array_get(paths, i)) ?: "");
        fprintf(stderr, "  %s\n", rf_printable(path));
    }
}

/* No data is moved for a removal that the leader would refuse. */
static int drain_ceph(const rf_cluster *cluster, rf_runner *runner, const struct rf_removal *removal, rf_error **err)
{
    rf_autoprofile rf_profile *profile = rf_stored_profile("", err);
    if (!profile || !rf_profile_own_ceph(profile))
        return profile ? 0 : -1;
    if (rf_cluster_may_remove(cluster, runner, removal, err) < 0 || rf_ceph_drain(profile, removal->node, err) < 0)
        return -1;
    if (rf_ceph_started() && !removal->force && rf_turn_require_free(cluster, runner, removal->node, err) < 0)
        return rf_wrap(err, "Ceph cannot do without two members at once");
    return 0;
}

static int run_remove(struct rf_call *call, rf_error **err)
{
    struct rf_removal *removal = call->options;
    removal->node = call->words[0];
    rf_runner *runner = rf_call_runner(call);
    rf_autocluster rf_cluster *cluster = open_cluster(runner, err);
    rf_autojson json_t *kept = cluster && !removal->abandon ? rf_copies_kept_on(cluster, runner, removal->node) : NULL;
    if (!cluster || check_placement(cluster, runner, err) < 0 || check_copies(runner, removal, err) < 0 ||
        drain_ceph(cluster, runner, removal, err) < 0 || rf_ha_before_remove(cluster, runner, removal->node, err) < 0 ||
        rf_cluster_remove(cluster, runner, removal, err) < 0)
        return -1;
    rf_audit("cluster-remove", "removed %s", removal->node);
    printf("%s is removed and its keys are revoked. Delete it from cluster.nodes and apply the profile.\n"
           "Wipe its disks before giving them away: they held the cluster's secrets.\n"
           "The CA key, the VPN keys and the backup repository's password and credentials are unchanged. If the node\n"
           "is not trusted, replace the credentials on the backup server and run `richtfest backup login`.\n",
           removal->node);
    print_kept(removal->node, kept);
    print_lost(cluster->self->id);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_cluster_remove = {
    RF_COMMAND("cluster remove", "NODE [--abandon-guests] [--force]", run_remove),
    .summary = "remove a node from the cluster and revoke its keys",
    .help = "Run it on a member that stays, after `cluster drain NODE`.\n"
            "For a node that has not joined, it revokes the ticket.\n",
    RF_OPTIONS_OF(
        struct rf_removal,
        RF_OPTION_FLAG(struct rf_removal, abandon, "abandon-guests",
                       "confirm that NODE is permanently off; its guests are placed on this node, without their disks",
                       .effects = RF_DESTROYS_DATA),
        RF_OPTION_FLAG(struct rf_removal, force, "force", FORCE_HELP)),
    .words = {1, 1, "expected one node id"},
    .check = check_node,
    .access = RF_ACCESS_NODE,
    .effects = RF_CHANGES_CLUSTER,
};
