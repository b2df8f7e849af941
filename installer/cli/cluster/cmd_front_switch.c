/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest front-switch: the process of richtfest-front-switch.service, which repeats it until it succeeds. */
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/network/front.h"

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    if (rf_on_node_open(&node, &error) < 0 || rf_front_switch(node.model, &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_front_switch = {
    .name = "front-switch",
    .usage = "",
    .summary = "call cluster.front.switch_url if this node has taken the front role",
    .hidden = true,
    .run = run,
};
