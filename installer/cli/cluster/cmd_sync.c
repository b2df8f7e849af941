/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster sync, join, confirm and takeover: the commands that end by synchronizing this node. */
#include "installer/cli/frame.h"
#include "installer/jobs/sync.h"
#include "installer/run/node_lock.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/join.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/cluster/state.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/front_home.h"
#include "postinstall/ha/qdevice.h"

static int run_sync(struct rf_call *call, rf_error **err)
{
    (void)err;
    const int code = rf_sync_node(rf_call_runner(call), rf_say_error);
    rf_autocluster rf_cluster *cluster = code == RF_OK ? rf_cluster_load("", NULL) : NULL;
    if (cluster)
        printf("%s has bundle %lld of cluster %s; the leader is %s.\n", cluster->self->id,
               (long long)rf_json_integer(cluster->shared, "serial", 0), cluster->id, cluster->leader->id);
    return code;
}

const struct rf_subcommand rf_cmd_cluster_sync = {
    RF_COMMAND("cluster sync", "", run_sync),
    .summary = "exchange shared state with the other nodes now",
    .help = "A timer does this every minute. If anything has changed, `apply --node` follows in the background.\n"
            "Exit status 2: this node is not a member. Exit status 3: it could not synchronize.\n",
    .effects = RF_CHANGES_NODE | RF_CHANGES_CLUSTER,
};

/* The command has succeeded; the service does the rest, and retries it. */
static int sync_in_background(rf_runner *runner)
{
    rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", RF_CLUSTER_SYNC_UNIT), NULL);
    return RF_OK;
}

static int run_join(struct rf_call *call, rf_error **err)
{
    rf_autoticket struct rf_ticket ticket = {0};
    rf_runner *runner = rf_call_runner(call);
    if (rf_ticket_read(call->words[0], &ticket, err) < 0 ||
        rf_node_lock(RF_RUN_DIR, "richtfest cluster join", &call->node.lock, NULL, err) < 0 ||
        rf_cluster_join("", runner, &ticket, err) < 0 || rf_cluster_listen("", runner, err) < 0)
        return -1;
    printf("%s has joined cluster %s and is being configured; see `richtfest status --cluster`.\n", ticket.node,
           ticket.cluster);
    return sync_in_background(runner);
}

const struct rf_subcommand rf_cmd_cluster_join = {
    RF_COMMAND("cluster join", "FILE|-", run_join),
    .summary = "join a cluster with a ticket",
    .help = "The node must have no guests. The cluster's admins, guests, access settings and CA replace its own.\n"
            "If the join is interrupted, repeat it with the same ticket.\n"
            "Exit status 1 or 2: the ticket or the node was refused. Exit status 3: it failed; try again.\n",
    .words = {1, 1, "expected the ticket's file, or - for standard input"},
    .access = RF_ACCESS_NODE,
    .effects = RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_NODE | RF_CHANGES_CLUSTER,
    .takes_secret = true,
};

static rf_cluster *survey(rf_runner *runner, json_t **ret_answers, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    return cluster && rf_cluster_sync(cluster, runner, ret_answers, err) == 0 ? rf_cluster_load("", err) : NULL;
}

/* A node that refuses this node's key is not off, and has probably replaced or removed it. */
static int check_not_revoked(const json_t *answers, rf_error **err)
{
    const char *id;
    json_t *answer;
    json_object_foreach((json_t *)answers, id, answer)
    {
        if (rf_rpc_key_refused(answer))
            return rf_fail(err, RF_BAD_MACHINE,
                           "%s is running and refuses this node's key, so this node was replaced or removed; export "
                           "any guest that you need and reinstall it",
                           id);
    }
    return 0;
}

/* The caller has vouched that the nodes which do not answer are off. One that answers may hold the witness's vote. */
static int confirm(const rf_cluster *cluster, const json_t *answers, rf_error **err)
{
    bool alone = rf_cluster_setting(cluster, "ha");
    for (size_t i = 0; i < cluster->members_count; i++)
        alone &= !rf_rpc_result(answers, cluster->members[i].id);
    return alone && rf_qdevice_go_alone(err) < 0 ? -1 : rf_cluster_confirm("", err);
}

static int run_confirm(struct rf_call *call, rf_error **err)
{
    rf_runner *runner = rf_call_runner(call);
    rf_autojson json_t *answers = NULL;
    rf_autocluster rf_cluster *cluster = survey(runner, &answers, err);
    if (!cluster || check_not_revoked(answers, err) < 0 || confirm(cluster, answers, err) < 0)
        return -1;
    printf("The guests placed on %s are being started; see `richtfest status`.\n", cluster->self->id);
    return sync_in_background(runner);
}

const struct rf_subcommand rf_cmd_cluster_confirm = {
    RF_COMMAND("cluster confirm", "", run_confirm),
    .summary = "start this node's guests although no majority has answered since it booted",
    .help = "Use it only if no other node has taken over this node's guests while it was off.\n"
            "In a pair with high availability, the other node must be powered off: this node then asks the witness\n"
            "for its vote without having met it.\n",
    .access = RF_ACCESS_NODE,
    .effects = RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};

struct options {
    bool off, force;
};

static int take_over(const rf_cluster *cluster, rf_runner *runner, const json_t *answers, const struct options *options,
                     rf_error **err)
{
    const char *leader = cluster->leader->id;
    if (cluster->leader == cluster->self)
        return 0;
    if (rf_rpc_result(answers, leader))
        return rf_cluster_lead_after(cluster, runner, answers, err);
    if (check_not_revoked(answers, err) < 0)
        return -1;
    if (!options->off)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the leader %s does not answer; make sure that it is powered off, then add --leader-is-off",
                       leader);
    if (!options->force && rf_cluster_majority(cluster, answers, leader, err) < 0)
        return rf_wrap(err, "this node may lack recent changes; start more nodes, or add --force");
    if (rf_cluster_lead_after(cluster, runner, answers, err) < 0)
        return -1;
    rf_autoerror rf_error *stale = NULL;
    if (rf_cluster_refuse_stale(cluster, answers, &stale) == 0)
        return confirm(cluster, answers, err);
    rf_autofree char *why = rf_error_text(stale);
    fprintf(stderr, "richtfest: warning: guests, HTTPS and the VPN that are off stay off: %s\n", why);
    return 0;
}

static int claim_front(rf_runner *runner, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    return cluster ? rf_front_home_claim(cluster, runner, err) : -1;
}

static int run_takeover(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_runner *runner = rf_call_runner(call);
    rf_autojson json_t *answers = NULL;
    rf_autocluster rf_cluster *cluster = survey(runner, &answers, err);
    if (!cluster || take_over(cluster, runner, answers, options, err) < 0 || claim_front(runner, err) < 0)
        return -1;
    printf("%s is the leader of cluster %s.\n", cluster->self->id, cluster->id);
    return sync_in_background(runner);
}

const struct rf_subcommand rf_cmd_cluster_takeover = {
    RF_COMMAND("cluster takeover", "[--leader-is-off [--force]]", run_takeover),
    .summary = "make this node the cluster's leader",
    .help = "The leader records all changes and serves HTTPS and the VPN. No guest moves.\n"
            "A running leader hands over by itself; a former leader follows the new one when it returns.\n"
            "With high availability and without cluster.front.switch_url, HTTPS and the VPN return to this node after\n"
            "each failure from now on, so point DNS at it.\n",
    RF_OPTIONS(RF_FLAG(off, "leader-is-off", "confirm that the unreachable leader is powered off"),
               RF_FLAG(force, "force", "proceed without a majority of the other nodes; their newer changes are lost")),
    .access = RF_ACCESS_NODE,
    .effects = RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};
