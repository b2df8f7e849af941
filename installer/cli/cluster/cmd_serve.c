/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest cluster serve: the forced command of the cluster's SSH service. */
#include "installer/cli/frame.h"
#include "installer/rpc/verbs.h"

struct options {
    const char *member, *ticket;
};

static int serve(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *command = getenv("SSH_ORIGINAL_COMMAND");
    if (!options->member == !options->ticket)
        return rf_usage(call, "expected either --member or --ticket");
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    if (!cluster)
        return -1;
    struct rf_rpc_request request = {.cluster = cluster,
                                     .runner = rf_call_runner(call),
                                     .caller = rf_cluster_member(cluster, options->member),
                                     .ticket = options->ticket};
    if (options->member && !(request.caller && request.caller->client_key))
        return rf_fail(err, RF_FAILED, "%s is not a member of cluster %s", options->member, cluster->id);
    return rf_rpc_serve(options->member ? rf_member_verbs : rf_ticket_verbs, command ?: "", &request, err) < 0 ? -1 : 0;
}

const struct rf_subcommand rf_cmd_cluster_serve = {
    RF_HIDDEN_COMMAND("cluster serve", "--member NODE | --ticket ID", serve),
    .summary = "answer one request of another node (run by the cluster's SSH service)",
    RF_OPTIONS(RF_TEXT(member, "member", "NODE", "the member whose key was accepted"),
               RF_TEXT(ticket, "ticket", "ID", "the ticket whose key was accepted")),
    .effects = RF_GIVES_ROOT | RF_CHANGES_CLUSTER,
};
