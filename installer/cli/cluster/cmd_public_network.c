/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest public-network: run by richtfest-public.service, and when the front role starts or stops. */
#include "installer/cli/frame.h"
#include "postinstall/network/public_network.h"

static int run(struct rf_call *call, rf_error **err)
{
    (void)call;
    rf_autorunner rf_runner *runner = rf_runner_real();
    return rf_public_network_sync("", runner, err);
}

const struct rf_subcommand rf_cmd_public_network = {
    RF_HIDDEN_COMMAND("public-network", "", run),
    .summary = "add the addresses and routes of public guests, as last applied",
    .access = RF_ACCESS_NODE,
    .effects = RF_CHANGES_NODE,
};
