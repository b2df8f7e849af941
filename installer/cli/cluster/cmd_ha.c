/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest ha promote, and the commands that DRBD and Pacemaker's agents call. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "postinstall/ha/agent.h"
#include "postinstall/ha/disable.h"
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

#define FENCE_WORDS .words = {5, 5, "expected five arguments, the third a DRBD minor number"}, .verbatim = true

static int read_fence(struct rf_call *call, struct rf_fence *ret_fence)
{
    char **words = call->words;
    *ret_fence = (struct rf_fence){.guest = words[0], .volume = words[1], .self = words[3], .peer = words[4]};
    return read_minor(words[2], &ret_fence->minor) ? 0 : rf_wrong_words(call);
}

static int fence(struct rf_call *call, rf_error **err)
{
    (void)err;
    struct rf_fence request;
    return read_fence(call, &request) < 0 ? -1 : (int)rf_fence_peer(rf_call_runner(call), &request);
}

const struct rf_subcommand rf_cmd_ha_fence = {
    RF_HIDDEN_COMMAND("ha fence", "GUEST VOLUME MINOR NODE PEER", fence),
    .summary = "keep a disconnected replica from being promoted (DRBD's fence-peer handler)",
    FENCE_WORDS,
    .effects = RF_CHANGES_CLUSTER,
};

static int unfence(struct rf_call *call, rf_error **err)
{
    struct rf_fence request;
    return read_fence(call, &request) < 0 ? -1 : rf_unfence_peer(rf_call_runner(call), &request, err);
}

const struct rf_subcommand rf_cmd_ha_unfence = {
    RF_HIDDEN_COMMAND("ha unfence", "GUEST VOLUME MINOR NODE PEER", unfence),
    .summary = "let a resynchronized replica be promoted again (DRBD's unfence-peer handler)",
    FENCE_WORDS,
    .effects = RF_CHANGES_CLUSTER,
};

/* Pacemaker shows a line with this prefix as the reason of a failure. */
static int ocf_result(int outcome, const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    if (outcome < 0)
        fprintf(stderr, "ocf-exit-reason:%s\n", text);
    return outcome < 0 ? OCF_ERR_GENERIC : OCF_SUCCESS;
}

static int agent(struct rf_call *call, rf_error **err)
{
    const char *action = call->words[0], *guest = call->words[1];
    rf_runner *runner = rf_call_runner(call);
    unsigned minor;
    if (call->count == 2 && rf_same(action, "publish"))
        return rf_record_publish(runner, guest, err);
    if (call->count != 3 || !read_minor(call->words[2], &minor))
        return rf_wrong_words(call);
    const bool start = rf_same(action, "start");
    if (rf_same(action, "monitor"))
        return rf_agent_monitor(runner, guest) ? OCF_SUCCESS : OCF_NOT_RUNNING;
    if (!start && !rf_same(action, "stop"))
        return rf_usage(call, "unknown action %s", action);
    const int outcome = start ? rf_agent_start(runner, guest, minor, err) : rf_agent_stop(runner, guest, err);
    return ocf_result(outcome, *err);
}

const struct rf_subcommand rf_cmd_ha_agent = {
    RF_HIDDEN_COMMAND("ha agent", "start|stop|monitor GUEST MINOR, or publish GUEST", agent),
    .summary = "run an action of the resource agent ocf:richtfest:guest",
    .words = {2, 3, "expected an action, a guest and a DRBD minor number"},
    .effects = RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
    .verbatim = true,
};

static int follow(struct rf_call *call, rf_error **err)
{
    struct rf_step_env env = {.runner = rf_call_runner(call)};
    return rf_ha_follow(call->node.model, &env, err) < 0 ? -1 : 0;
}

const struct rf_subcommand rf_cmd_ha_follow = {
    RF_HIDDEN_COMMAND("ha follow", "", follow),
    .summary = "record in the cluster's bundle what Pacemaker has started on this node",
    .access = RF_ACCESS_PARTLY,
    .effects = RF_CHANGES_CLUSTER,
};

static int apply_steps(struct rf_call *call, rf_error **err)
{
    const rf_node_model *model = call->node.model;
    rf_autoplan rf_plan *plan = rf_plan_new();
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_ha_disks_plan_add(&model->guests[i], plan);
        rf_ha_guest_plan_add(&model->guests[i], plan);
    }
    return rf_plan_apply(plan, rf_call_env(call), &(struct rf_apply_options){.phase = RF_PHASE_NODE}, NULL, err);
}

const struct rf_subcommand rf_cmd_ha_apply = {
    RF_HIDDEN_COMMAND("ha apply", "", apply_steps),
    .summary = "run only the steps replicas/GUEST and ha/GUEST of the node's plan, even for a guest that cannot start",
    .access = RF_ACCESS_ALONE,
    .effects = RF_CHANGES_GUEST | RF_CHANGES_CLUSTER,
};

struct options {
    bool confirmed;
};

static int check_promote(struct rf_call *call)
{
    const struct options *options = call->options;
    return options->confirmed ? 0 : rf_wrong_words(call);
}

static int promote(struct rf_call *call, rf_error **err)
{
    if (rf_ha_promote(call->node.model, rf_call_runner(call), call->words[0], err) < 0)
        return -1;
    printf("Pacemaker now starts %s on this node.\n", call->words[0]);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_ha_promote = {
    RF_COMMAND("ha promote", "GUEST --accept-data-loss", promote),
    .summary = "on the node: start a highly available guest from a replica that may be stale",
    .help = "Use this only if the other node is lost for good, and rebuild that node before it joins again.\n",
    RF_OPTIONS(RF_FLAG(confirmed, "accept-data-loss", "confirm that writes which only the other node has are lost")),
    .words = {1, 1, "name one guest, and confirm with --accept-data-loss"},
    .check = check_promote,
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_POWER | RF_CHANGES_CLUSTER | RF_DESTROYS_DATA,
};
