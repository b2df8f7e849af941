/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster ticket and remove. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "base/core/units.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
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

/* NULL after a usage message. */
static const char *read_node(const struct rf_subcommand *self, int argc, char **argv, void *options)
{
    char **words;
    const int count = rf_read_options(self, argc, argv, options, &words);
    bool valid = count == 1 && *words[0];
    for (const char *c = valid ? words[0] : ""; *c; c++)
        valid &= isascii(*c) && isgraph(*c);
    if (!valid && count >= 0)
        rf_say_usage(self, "expected one node id");
    return valid ? words[0] : NULL;
}

/* Synchronized first, so that the request goes to the current leader. */
static rf_cluster *open_cluster(rf_runner *runner, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_node_check(err) == 0 ? rf_cluster_load("", err) : NULL;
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
        const char *standby = rf_json_string(guest, "standby"), *pool = rf_json_string(guest, "pool");
        if (pool)
            fprintf(stderr,
                    "%s stays in pool %s: `richtfest apply --node` on %s takes it over if the profile lists it. "
                    "Restore it only if that fails.\n",
                    name, pool, host);
        else
            fprintf(
                stderr,
                "The disk of %s is lost: on %s, restore a backup or import an export of that guest, or delete it.\n",
                name, host);
        if (rf_cluster_member(cluster, standby))
            fprintf(stderr, "If %s has a copy, that may be newer: `richtfest guest failover %s` there starts it.\n",
                    standby, name);
    }
}

struct ticket_options {
    const char *expires, *output;
    bool replace, force;
};

static const struct rf_option ticket_known[] = {
    RF_OPTION_TEXT(struct ticket_options, expires, "expires", "DURATION", "set the lifetime: 30m, 24h (default), 7d"),
    RF_OPTION_FLAG(struct ticket_options, replace, "replace",
                   "rebuild a member that is powered off: revoke its keys and mark its guests' disks as lost"),
    RF_OPTION_FLAG(struct ticket_options, force, "force", FORCE_HELP),
    RF_OPTION_TEXT(struct ticket_options, output, "output", "FILE", "write the ticket to FILE, with mode 0600"),
    {0}};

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

static int issue(const struct rf_ticket_order *order, const char *output, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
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
    if (!output)
        fputs(line, stdout);
    else if (rf_write_file(output, line, strlen(line), 0600, err) < 0)
        return rf_wrap(err, "cannot save the ticket; repeat the command");
    fprintf(stderr, "The ticket lets %s join once, until %s. Keep it secret: it gives access to the whole cluster.\n",
            order->node, date);
    print_lost(order->node);
    return 0;
}

static int run_ticket(const struct rf_subcommand *self, int argc, char **argv)
{
    struct ticket_options options = {.expires = "24h"};
    rf_error *error = NULL;
    const char *node = read_node(self, argc, argv, &options);
    if (!node)
        return RF_USAGE;
    if (options.force && !options.replace)
        return rf_say_usage(self, "--force requires --replace");
    struct rf_ticket_order order = {.node = node, .replace = options.replace, .force = options.force};
    if (rf_ticket_lifetime(options.expires, &order.seconds, &error) < 0) {
        rf_wrap(&error, "--expires");
        return rf_say_error(error);
    }
    return issue(&order, options.output, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_cluster_ticket = {
    .name = "cluster ticket",
    .usage = "NODE [--expires DURATION] [--replace [--force]] [--output FILE]",
    .summary = "create a one-time ticket that lets a node join",
    .options = ticket_known,
    .help = "NODE must be listed in cluster.nodes. A new ticket revokes an earlier one for the same node.\n"
            "Use it with `image customize --ticket`, `install --ticket` or `cluster join`.\n",
    .run = run_ticket,
};

static const struct rf_option remove_known[] = {
    RF_OPTION_FLAG(struct rf_removal, abandon, "abandon-guests",
                   "confirm that NODE is permanently off; its guests are placed on this node, without their disks"),
    RF_OPTION_FLAG(struct rf_removal, force, "force", FORCE_HELP),
    {0}};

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

static int run_remove(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_removal removal = {0};
    rf_error *error = NULL;
    removal.node = read_node(self, argc, argv, &removal);
    if (!removal.node)
        return RF_USAGE;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster = open_cluster(runner, &error);
    rf_autojson json_t *kept = cluster && !removal.abandon ? rf_copies_kept_on(cluster, runner, removal.node) : NULL;
    if (!cluster || check_placement(cluster, runner, &error) < 0 || check_copies(runner, &removal, &error) < 0 ||
        drain_ceph(cluster, runner, &removal, &error) < 0 ||
        rf_ha_before_remove(cluster, runner, removal.node, &error) < 0 ||
        rf_cluster_remove(cluster, runner, &removal, &error) < 0)
        return rf_say_error(error);
    rf_audit("cluster-remove", "removed %s", removal.node);
    printf("%s is removed and its keys are revoked. Delete it from cluster.nodes and apply the profile.\n"
           "Wipe its disks before giving them away: they held the cluster's secrets.\n"
           "The CA key, the VPN keys and the backup repository's password and credentials are unchanged. If the node\n"
           "is not trusted, replace the credentials on the backup server and run `richtfest backup login`.\n",
           removal.node);
    print_kept(removal.node, kept);
    print_lost(cluster->self->id);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_cluster_remove = {
    .name = "cluster remove",
    .usage = "NODE [--abandon-guests] [--force]",
    .summary = "remove a node from the cluster and revoke its keys",
    .options = remove_known,
    .help = "Run it on a member that stays, after `cluster drain NODE`.\n"
            "For a node that has not joined, it revokes the ticket.\n",
    .run = run_remove,
};
