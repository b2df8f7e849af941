// SPDX-License-Identifier: GPL-3.0-or-later
/* richtfest cluster run. */
#include "installer/cli/frame.h"
#include "installer/rpc/remote_command.h"

static int run(struct rf_call *call, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    const struct rf_cluster_member *member = rf_cluster_member(cluster, call->words[0]);
    if (!cluster)
        return -1;
    if (!member)
        return rf_fail(err, RF_BAD_MACHINE, "'%s' is not a member; 'richtfest cluster status' lists the members' ids",
                       call->words[0]);
    return rf_remote_exec(cluster, rf_call_runner(call), member, (const char *const *)call->words + 1, err);
}

const struct rf_subcommand rf_cmd_cluster_run = {
    RF_COMMAND("cluster run", "NODE COMMAND…", run),
    .summary = "run a richtfest command on another member",
    .help = "For example: richtfest cluster run n2 guest reboot crm\n"
            "Paths refer to that member, whose audit log records the command. The exit status is the command's.\n",
    .words = {2, RF_MANY, "expected a node and a command"},
    .verbatim = true,
    .access = RF_ACCESS_NODE,
    .effects = RF_GIVES_ROOT,
    .unaudited = true,
};
