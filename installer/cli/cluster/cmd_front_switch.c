/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest front-switch: the process of richtfest-front-switch.service, which repeats it until it succeeds. */
#include "installer/cli/frame.h"
#include "postinstall/network/front.h"

static int run(struct rf_call *call, rf_error **err)
{
    return rf_front_switch(call->node.model, err) < 0 ? -1 : 0;
}

const struct rf_subcommand rf_cmd_front_switch = {
    RF_HIDDEN_COMMAND("front-switch", "", run),
    .summary = "call cluster.front.switch_url if this node has taken the front role",
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_CLUSTER,
};
