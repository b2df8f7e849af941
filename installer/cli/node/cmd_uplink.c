/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest uplink: what richtfest-uplink.service runs at each start, before there is a network. */
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/run/live_network.h"
#include "installer/run/session.h"
#include "postinstall/network/stand_in.h"
#include "postinstall/network/uplink_change.h"
#include "postinstall/network/uplink_config.h"
#include "postinstall/network/uplink_select.h"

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

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, live, "live", "apply the kernel's network arguments (in the live system)"),
    {0}};

static int run_live(void)
{
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_TERMINAL, NULL, "unnamed");
    rf_live_network_select(&session);
    return RF_OK;
}

/* Nothing is reported from here: there is no network yet. The run of `apply --node` that follows says it again, to report.url too. */
static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (options.live)
        return run_live();
    const rf_node_model node = {.root = (char *)""}; /* nothing else of it is asked */
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *error = NULL;
    rf_autofree char *said = NULL;
    if (ensure_uplink(runner, &node, &said, &error) == 0 && !said)
        return RF_OK;
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL; /* only for its name: a network must not depend on it */
    rf_node_profile(&profile, &ignored, NULL);
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_CONSOLES, RF_STATE_EVENTS, profile ? profile->node.id : "unnamed");
    rf_session_end(&session, error, said);
    return error ? (int)rf_error_code(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_uplink = {
    .name = "uplink",
    .usage = "[--live]",
    .options = known,
    .summary = "select the uplink NIC and roll back an interrupted network change",
    .hidden = true,
    .run = run,
};
