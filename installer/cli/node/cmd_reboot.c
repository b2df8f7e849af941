/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest reboot, and rejoin, which ends a cluster member's maintenance. */
#include "base/run/hangup.h"
#include "installer/cli/frame.h"
#include "installer/cli/node/reboot.h"
#include "installer/cli/root_command.h"
#include "installer/run/node_lock.h"
#include "postinstall/update/record.h"
#include "postinstall/update/turn.h"

#include <string.h>

#define WHAT "richtfest reboot"

enum { RETRY_SECONDS = 10, RETRY_MAX_SECONDS = 300 };

struct options {
    bool force;
};

/* Boots the updated system with boot counting, against its snapshot from before this boot's updates. */
static int arm_fallback(const struct rf_maintenance *run, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    rf_autofree char *boot = rf_boot_id();
    bool trial;
    if (strcmp(boot, rf_json_string(run->record, "boot") ?: "") != 0)
        return 0;
    if (rf_root_command_open(&command, run->leave.command, err) < 0)
        return -1;
    if (command.roots->choice.root != command.roots->running || rf_roots_on_trial(command.roots))
        return 0; /* a deployment or rollback has its own fallback */
    if (rf_turn_record("", "update", json_true(), err) < 0 || rf_root_command_disks(&command, err) < 0)
        return -1;
    const struct rf_root *fallback =
        rf_roots_find(command.roots, (unsigned)rf_json_integer(run->record, "fallback", 0));
    fallback = fallback ?: rf_roots_find(command.roots, (unsigned)rf_json_integer(run->record, "snapshot", 0));
    if (!fallback || fallback->of != command.roots->running)
        return rf_fail(err, RF_FAILED, "the snapshot before the update has been removed");
    const struct rf_root_switch to = {.layout = command.layout,
                                      .node_id = run->profile->node.id,
                                      .top = RF_ROOTS_TOP,
                                      .target = RF_ROOTS_TARGET,
                                      .number = command.roots->running};
    rf_roots from_snapshot = *command.roots; /* a switch falls back to the boot environment that it starts from */
    from_snapshot.running = fallback->number;
    return rf_root_switch_to(&command.env, &from_snapshot, &to, &trial, err);
}

int rf_reboot_prepare(struct rf_maintenance *run, bool by_hand, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_maintenance_prepare_reboot(run, by_hand, err) < 0)
        return rf_wrap(err, "not rebooting");
    if (arm_fallback(run, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        rf_step_note(&run->env, "rebooting without boot counting: %s", why);
    }
    return 0;
}

/* The reports have been delivered when this returns the exit status. */
static int prepare_and_report(struct rf_call *call, struct rf_maintenance *run)
{
    rf_autoerror rf_error *error = NULL;
    run->env.events = rf_call_session(call, RF_STATE_EVENTS, run->profile->node.id)->events;
    if (rf_reboot_prepare(run, true, &error) == 0)
        rf_session_report(&call->session, NULL, run->profile->report.url, RF_UPDATE_SPOOL);
    else
        rf_leave_return(&run->leave, false, NULL);
    const int code = rf_call_end(call, error, "rebooting");
    run->env.events = NULL;
    rf_call_deliver(call);
    return code;
}

static int reboot_node(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_profile *profile = call->node.profile;
    struct rf_lock *lock = &call->node.lock;
    if (rf_node_lock(RF_RUN_DIR, WHAT, lock, NULL, err) < 0)
        return -1;
    rf_survive_hangup(); /* a session through the VPN ends when the front role moves */
    rf_autojson json_t *record = rf_update_record("");
    rf_automaintenance struct rf_maintenance run = {
        .profile = profile,
        .env = {.runner = rf_call_runner(call)},
        .record = record,
        .leave = {.profile = profile, .env = &run.env, .command = WHAT, .node_lock = lock, .force = options->force}};
    const int code = prepare_and_report(call, &run);
    return code != RF_OK ? code : rf_leave_reboot(&run.leave, err);
}

const struct rf_subcommand rf_cmd_reboot = {
    RF_OPERATION("reboot", "[--force] [--json]", reboot_node),
    .summary = "reboot the node when that is safe, after moving its HA guests away",
    .help =
        "Refuses while an array is degraded, a backup, export or drive import runs, or an update is unfinished.\n"
        "A cluster member also waits its turn, and needs all HA guests protected and the others to keep quorum. Its\n"
        "HA guests move live, or restart if the other node's CPU differs. All other guests restart with the node.\n"
        "Exit status 2: the reboot has to wait; --force overrides this. Exit status 3: a guest could not move.\n",
    RF_OPTIONS(RF_FLAG(force, "force", "reboot even if a check fails; HA guests may restart or stay off"),
               RF_OPTION_JSON("print events as JSON lines on standard output")),
    .access = RF_ACCESS_PROFILE, /* a boot environment that rejects the profile must be left, too */
    .effects = RF_CHANGES_NODE | RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};

static int run_rejoin(struct rf_call *call, rf_error **err)
{
    (void)err;
    rf_runner *runner = rf_call_runner(call);
    for (unsigned seconds = RETRY_SECONDS; rf_rejoin(call->node.profile, runner, NULL) < 0;
         seconds += RETRY_SECONDS / 2)
        sleep(seconds < RETRY_MAX_SECONDS ? seconds : RETRY_MAX_SECONDS);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_rejoin = {
    RF_HIDDEN_COMMAND("rejoin", "", run_rejoin),
    .summary = "let the next cluster member begin its maintenance once this node has recovered",
    .access = RF_ACCESS_PROFILE,
    .effects = RF_CHANGES_CLUSTER,
};
