/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest uplink: what richtfest-uplink.service runs at each start, before there is a network. */
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/run/live_network.h"
#include "postinstall/uplink/stand_in.h"
#include "postinstall/uplink/uplink_change.h"
#include "postinstall/uplink/uplink_config.h"
#include "postinstall/uplink/uplink_select.h"

#include <string.h>

/* A driver may come late, under emulation above all; a copper port takes up to ten for its carrier. */
static const struct rf_patience patience = {.card = 20, .carrier = 60, .others = 8};

static int select_nic(rf_runner *runner, const rf_node_model *node, struct rf_uplink_files *files, char **ret_message,
                      rf_error **err)
{
    rf_autofree char *before = rf_uplink_files_macs(files);
    rf_run_argv(runner, RF_ARGV("udevadm", "settle", "--timeout=20"), NULL);
    if (!rf_uplink_needs_selection(node, files))
        return 0;
    if (rf_uplink_select(runner, node, files, false, err) < 0)
        return -1;
    rf_autofree char *after = rf_uplink_files_macs(files);
    if (after && (!before || strcmp(before, after) != 0))
        *ret_message = rf_format("the uplink is now the NIC %s", after);
    return 0;
}

static int ensure_uplink(rf_runner *runner, const rf_node_model *node, char **ret_message, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    const int recovered = rf_uplink_lock(node, &lock, err) < 0 ? -1 : rf_uplink_recover(runner, node, err);
    if (recovered < 0)
        return -1;
    rf_autouplinkfiles struct rf_uplink_files files = rf_uplink_files_read(node->root);
    const int result = rf_uplink_is_automatic(&files) ? select_nic(runner, node, &files, ret_message, err)
                                                      : rf_stand_in(runner, node, &patience, ret_message, err);
    if (recovered)
        rf_append(ret_message, "%san interrupted network change was rolled back", *ret_message ? "; " : "");
    return result;
}

struct options {
    bool live;
};

/* Nothing is reported from here: there is no network yet. The run of `apply --node` that follows says it again, to report.url too. */
static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    if (options->live) {
        rf_live_network_select(rf_call_session(call, NULL, "unnamed"));
        return RF_OK;
    }
    const rf_node_model node = {.root = (char *)""}; /* nothing else of it is asked */
    rf_autofree char *said = NULL;
    if (ensure_uplink(rf_call_runner(call), &node, &said, err) == 0 && !said)
        return RF_OK;
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL; /* only for its name: a network must not depend on it */
    rf_node_profile(&profile, &ignored, NULL);
    call->audience = RF_AUDIENCE_CONSOLES;
    rf_call_session(call, RF_STATE_EVENTS, profile ? profile->node.id : "unnamed");
    return rf_call_end(call, *err, said);
}

const struct rf_subcommand rf_cmd_uplink = {
    RF_HIDDEN_COMMAND("uplink", "[--live]", run),
    .summary = "select the uplink NIC and roll back an interrupted network change",
    RF_OPTIONS(RF_FLAG(live, "live", "apply the kernel's network arguments (in the live system)")),
    .effects = RF_CHANGES_NODE,
};
