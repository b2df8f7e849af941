/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest start, shutdown, reboot. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/operations/power.h"

#include <string.h>

struct action {
    int (*work)(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err);
    const char *outcome;
};

struct options {
    bool force;
};

static int check_shutdown(struct rf_call *call)
{
    call->access = ((const struct options *)call->options)->force ? RF_ACCESS_OPEN : call->access;
    return 0;
}

/* A command that waits for a hung guest holds the node lock and the claim. */
static int claim_by_force(struct rf_call *call, const char *name, struct rf_lock *ret_notice, rf_error **err)
{
    if ((rf_node_guest_named(call->node.model, name) || rf_domain_process(name)) &&
        rf_off_announce_cut(call->node.model, name, ret_notice, err) < 0)
        return -1;
    rf_on_node_close(&call->node);
    return rf_on_node_claim(&call->node, name, RF_OP_SHUTDOWN, err);
}

static int report(const struct rf_call *call)
{
    const struct action *action = call->command->variant;
    rf_autofree char *message = rf_format("%s %s", call->words[0], action->outcome);
    rf_guest_result(call->node.profile, strchr(call->command->name, ' ') + 1, call->words[0], message, call->json);
    return 0;
}

static int perform(struct rf_call *call, rf_error **err)
{
    const struct action *action = call->command->variant;
    const char *name = call->words[0], *verb = strchr(call->command->name, ' ') + 1;
    const bool force = ((const struct options *)call->options)->force;
    rf_autolock struct rf_lock notice = {0};
    if (force && claim_by_force(call, name, &notice, err) < 0)
        return -1;
    if (!rf_node_guest_named(call->node.model, name) && strstr(name, RF_TRIAL_SUFFIX))
        return rf_fail(err, RF_FAILED, "a trial copy can only be deleted; reboot it from inside");
    if (force && !rf_node_guest_named(call->node.model, name))
        return rf_removed_cut_power(call->node.model, name, err) < 0 ? -1 : report(call);
    const struct rf_node_guest *guest = rf_find_guest(call->node.model, name, RF_HINT_LIST, err);
    rf_autofree char *id = rf_format("%s/%s", verb, name), *title = rf_format("Guest %s", name);
    const struct rf_step step = {.id = id, .title = title};
    const struct rf_step_env *notes = rf_call_env(call);
    struct rf_step_env env = {.runner = notes->runner, .events = notes->events, .step = &step, .started = rf_now()};
    if (!guest || (force ? rf_guest_cut_power : action->work)(&env, guest, err) < 0)
        return -1;
    if (action->work != rf_guest_shut_down && rf_guest_stopped(guest))
        rf_step_note(&env,
                     "the next apply shuts %s down again; to keep it running, run 'richtfest guest set %s state='",
                     name, name);
    return report(call);
}

#define JSON_RESULT RF_OPTION_JSON("print the result as a JSON event")
#define POWER_CHANGE(operation, ...)                                                                                   \
    .variant = &(const struct action){__VA_ARGS__}, RF_ONE_GUEST, RF_CLAIM(operation), .effects = RF_CHANGES_POWER,    \
    .outlives_session = true

const struct rf_subcommand rf_cmd_guest_start = {
    RF_OPERATION("guest start", "GUEST [--json]", perform),
    .summary = "start a guest that is off",
    .help = "Returns once the guest runs. After a restore or rollback, also runs the recipe's after-restore hook.\n"
            "Creates no disk and applies no profile change; 'richtfest apply --node' does that.\n",
    RF_OPTIONS(JSON_RESULT),
    POWER_CHANGE(RF_OP_START, rf_guest_start, "is running"),
    .staff = RF_STAFF_GUEST,
};

const struct rf_subcommand rf_cmd_guest_shutdown = {
    RF_OPERATION("guest shutdown", "GUEST [--force] [--json]", perform),
    .summary = "shut a guest down and wait until it is off",
    .help = "Waits up to five minutes. 'richtfest guest start' or 'richtfest apply --node' starts the guest again.\n"
            "A highly available guest stays off until then, even if its node fails or reboots.\n"
            "--force ends a shutdown, reboot or removal that is waiting.\n"
            "To keep a guest off, run 'richtfest guest set GUEST state=stopped'.\n",
    RF_OPTIONS(RF_FLAG(force, "force", "cut the power; unsaved data in the guest is lost", .staff = true), JSON_RESULT),
    POWER_CHANGE(RF_OP_SHUTDOWN, rf_guest_shut_down, "is shut down"),
    .check = check_shutdown,
    .staff = RF_STAFF_GUEST,
};

const struct rf_subcommand rf_cmd_guest_reboot = {
    RF_OPERATION("guest reboot", "GUEST [--json]", perform),
    .summary = "shut a guest down and start it again",
    .help = "Waits up to five minutes for the shutdown and never cuts the power. Unlike a reboot from inside, this\n"
            "makes changed memory, cores, disks and NICs take effect.\n",
    RF_OPTIONS(JSON_RESULT),
    POWER_CHANGE(RF_OP_START, rf_guest_reboot, "is running again"),
    .staff = RF_STAFF_GUEST,
};
