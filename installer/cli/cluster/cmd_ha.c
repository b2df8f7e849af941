/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest ha promote, and the commands that DRBD and Pacemaker's agents call. */
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/ha/agent.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/fence.h"
#include "postinstall/ha/follow.h"
#include "postinstall/ha/record.h"
#include "postinstall/ha/steps.h"

enum { OCF_SUCCESS = 0, OCF_ERR_GENERIC = 1, OCF_NOT_RUNNING = 7 };

static bool read_minor(const char *text, unsigned *ret_minor)
{
    char *end;
    const unsigned long minor = strtoul(text, &end, 10);
    *ret_minor = (unsigned)minor;
    return *text && !*end && minor < RF_DRBD_MINORS;
}

static bool read_fence(const struct rf_subcommand *self, int argc, char **argv, struct rf_fence *ret_fence)
{
    if (argc == 6) {
        *ret_fence = (struct rf_fence){.guest = argv[1], .volume = argv[2], .self = argv[4], .peer = argv[5]};
        if (read_minor(argv[3], &ret_fence->minor))
            return true;
    }
    rf_say_usage(self, "expected five arguments, the third a DRBD minor number");
    return false;
}

static int fence(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_fence request;
    rf_autorunner rf_runner *runner = rf_runner_real();
    return read_fence(self, argc, argv, &request) ? (int)rf_fence_peer(runner, &request) : RF_USAGE;
}

const struct rf_subcommand rf_cmd_ha_fence = {
    .name = "ha fence",
    .usage = "GUEST VOLUME MINOR NODE PEER",
    .summary = "keep a disconnected replica from being promoted (DRBD's fence-peer handler)",
    .hidden = true,
    .run = fence,
};

static int unfence(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_fence request;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_error *error = NULL;
    if (!read_fence(self, argc, argv, &request))
        return RF_USAGE;
    return rf_unfence_peer(runner, &request, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_ha_unfence = {
    .name = "ha unfence",
    .usage = "GUEST VOLUME MINOR NODE PEER",
    .summary = "let a resynchronized replica be promoted again (DRBD's unfence-peer handler)",
    .hidden = true,
    .run = unfence,
};

/* Pacemaker shows a line with this prefix as the reason of a failure. */
static int ocf_result(int outcome, const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    if (outcome < 0)
        fprintf(stderr, "ocf-exit-reason:%s\n", text);
    return outcome < 0 ? OCF_ERR_GENERIC : OCF_SUCCESS;
}

static int agent(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *error = NULL;
    unsigned minor;
    if (argc == 3 && rf_same(argv[1], "publish"))
        return rf_record_publish(runner, argv[2], &error) < 0 ? rf_say_error(RF_STEAL(error)) : RF_OK;
    if (argc != 4 || !read_minor(argv[3], &minor))
        return rf_say_usage(self, "expected an action, a guest and a DRBD minor number");
    const bool start = rf_same(argv[1], "start");
    if (rf_same(argv[1], "monitor"))
        return rf_agent_monitor(runner, argv[2]) ? OCF_SUCCESS : OCF_NOT_RUNNING;
    if (!start && !rf_same(argv[1], "stop"))
        return rf_say_usage(self, "unknown action %s", argv[1]);
    const int outcome = start ? rf_agent_start(runner, argv[2], minor, &error) : rf_agent_stop(runner, argv[2], &error);
    return ocf_result(outcome, error);
}

const struct rf_subcommand rf_cmd_ha_agent = {
    .name = "ha agent",
    .usage = "start|stop|monitor GUEST MINOR, or publish GUEST",
    .summary = "run an action of the resource agent ocf:richtfest:guest",
    .hidden = true,
    .run = agent,
};

static int follow(const struct rf_subcommand *self, int argc, char **argv)
{
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner};
    rf_error *error = NULL;
    if (rf_on_node_open_partly(&node, &error) < 0 || rf_ha_follow(node.model, &env, &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_ha_follow = {
    .name = "ha follow",
    .usage = "",
    .summary = "record in the cluster's bundle what Pacemaker has started on this node",
    .hidden = true,
    .run = follow,
};

static int apply_steps(const rf_node_model *model, rf_error **err)
{
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner, .events = rf_events_new(NULL)};
    rf_events_add(env.events, rf_sink_console(STDERR_FILENO));
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_ha_disks_plan_add(&model->guests[i], plan);
        rf_ha_guest_plan_add(&model->guests[i], plan);
    }
    const int result = rf_plan_apply(plan, &env, &(struct rf_apply_options){.phase = RF_PHASE_NODE}, NULL, err);
    rf_events_free(env.events);
    return result;
}

static int apply(const struct rf_subcommand *self, int argc, char **argv)
{
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    if (rf_on_node_open_alone(&node, "richtfest ha apply", &error) < 0 || apply_steps(node.model, &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_ha_apply = {
    .name = "ha apply",
    .usage = "",
    .summary = "run only the steps replicas/GUEST and ha/GUEST of the node's plan, even for a guest that cannot start",
    .hidden = true,
    .run = apply,
};

struct promote_options {
    bool confirmed;
};

static const struct rf_option promote_known[] = {
    RF_OPTION_FLAG(struct promote_options, confirmed, "accept-data-loss",
                   "confirm that writes which only the other node has are lost"),
    {0}};

static int promote(const struct rf_subcommand *self, int argc, char **argv)
{
    struct promote_options options = {0};
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1 || !options.confirmed)
        return rf_say_usage(self, "name one guest, and confirm with --accept-data-loss");
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_error *error = NULL;
    if (rf_on_node_open(&node, &error) < 0 || rf_ha_promote(node.model, runner, words[0], &error) < 0)
        return rf_say_error(error);
    printf("Pacemaker now starts %s on this node.\n", words[0]);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_ha_promote = {
    .name = "ha promote",
    .usage = "GUEST --accept-data-loss",
    .summary = "on the node: start a highly available guest from a replica that may be stale",
    .options = promote_known,
    .help = "Use this only if the other node is lost for good, and rebuild that node before it joins again.\n",
    .run = promote,
};
