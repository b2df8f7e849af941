/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster serve: the forced command of the cluster's SSH service. */
#include "installer/cli/subcommand.h"
#include "installer/rpc/verbs.h"

struct options {
    const char *member, *ticket;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, member, "member", "NODE", "the member whose key was accepted"),
    RF_OPTION_TEXT(struct options, ticket, "ticket", "ID", "the ticket whose key was accepted"),
    {0}};

static int serve(const struct options *options, rf_error **err)
{
    const char *command = getenv("SSH_ORIGINAL_COMMAND");
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster)
        return -1;
    struct rf_rpc_request request = {.cluster = cluster,
                                     .runner = runner,
                                     .caller = rf_cluster_member(cluster, options->member),
                                     .ticket = options->ticket};
    if (options->member && !(request.caller && request.caller->client_key))
        return rf_fail(err, RF_FAILED, "%s is not a member of cluster %s", options->member, cluster->id);
    return rf_rpc_serve(options->member ? rf_member_verbs : rf_ticket_verbs, command ? command : "", &request, err);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (!options.member == !options.ticket)
        return rf_say_usage(self, "expected either --member or --ticket");
    return serve(&options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_cluster_serve = {
    .name = "cluster serve",
    .usage = "--member NODE | --ticket ID",
    .summary = "answer one request of another node (run by the cluster's SSH service)",
    .options = known,
    .hidden = true,
    .run = run,
};
