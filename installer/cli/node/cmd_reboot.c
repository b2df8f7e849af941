/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest reboot, and rejoin, which ends a cluster member's maintenance. */
#include "base/core/memory.h"
#include "base/run/hangup.h"
#include "installer/cli/node/reboot.h"
#include "installer/cli/root_command.h"
#include "installer/cli/subcommand.h"
#include "installer/run/node_lock.h"
#include "installer/run/session.h"
#include "postinstall/update/record.h"
#include "postinstall/update/turn.h"

#include <string.h>

#define WHAT "richtfest reboot"

enum { RETRY_SECONDS = 10, RETRY_MAX_SECONDS = 300 };

struct options {
    bool force, json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, force, "force", "reboot even if a check fails; HA guests may restart or stay off"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines on standard output"),
    {0}};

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
static int prepare_and_report(const struct options *options, struct rf_maintenance *run)
{
    rf_autosession struct rf_session session;
    rf_autoerror rf_error *error = NULL;
    rf_session_open(&session, options->json ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL, RF_STATE_EVENTS,
                    run->profile->node.id);
    run->env.events = session.events;
    if (rf_reboot_prepare(run, true, &error) == 0)
        rf_session_report(&session, NULL, run->profile->report.url, RF_UPDATE_SPOOL);
    else
        rf_leave_return(&run->leave, false, NULL);
    rf_session_end(&session, error, "rebooting");
    run->env.events = NULL;
    return (int)rf_error_code(error);
}

static int reboot_node(const struct options *options, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0}; /* a boot environment that rejects the profile must be left, too */
    rf_autoprofile rf_profile *profile = NULL;
    rf_autolock struct rf_lock lock = {0};
    if (rf_node_profile(&profile, &ignored, err) < 0 || rf_node_lock(RF_RUN_DIR, WHAT, &lock, NULL, err) < 0)
        return -1;
    rf_survive_hangup(); /* a session through the VPN ends when the front role moves */
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *record = rf_update_record("");
    rf_automaintenance struct rf_maintenance run = {
        .profile = profile,
        .env = {.runner = runner},
        .record = record,
        .leave = {.profile = profile, .env = &run.env, .command = WHAT, .node_lock = &lock, .force = options->force}};
    const int code = prepare_and_report(options, &run);
    return code != RF_OK ? code : rf_leave_reboot(&run.leave, err);
}

static int run_reboot(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    const int code = reboot_node(&options, &error);
    return code < 0 ? rf_say_error(error) : code;
}

const struct rf_subcommand rf_cmd_reboot = {
    .name = "reboot",
    .usage = "[--force] [--json]",
    .summary = "reboot the node when that is safe, after moving its HA guests away",
    .options = known,
    .help =
        "Refuses while an array is degraded, a backup or export runs, or an update is unfinished. A cluster member\n"
        "also waits its turn, and needs all HA guests protected and the others to keep quorum. Its HA guests move\n"
        "live, or restart if the other node's CPU differs. All other guests restart with the node.\n"
        "Exit status 2: the reboot has to wait; --force overrides this. Exit status 3: a guest could not move.\n",
    .run = run_reboot,
};

static int run_rejoin(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    if (rf_node_profile(&profile, &ignored, &error) < 0)
        return rf_say_error(error);
    for (unsigned seconds = RETRY_SECONDS; rf_rejoin(profile, runner, NULL) < 0; seconds += RETRY_SECONDS / 2)
        sleep(seconds < RETRY_MAX_SECONDS ? seconds : RETRY_MAX_SECONDS);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_rejoin = {
    .name = "rejoin",
    .usage = "",
    .summary = "let the next cluster member begin its maintenance once this node has recovered",
    .hidden = true,
    .run = run_rejoin,
};
