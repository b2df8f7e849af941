/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest update. */
#include "base/core/memory.h"
#include "base/http/report_queue.h"
#include "installer/cli/frame.h"
#include "installer/cli/node/reboot.h"
#include "installer/engine/maintenance.h"
#include "installer/jobs/update.h"
#include "installer/run/node_lock.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/update/record.h"

#include <signal.h>
#include <string.h>

#define WHAT "richtfest update"

struct options {
    bool check, reboot, force, unattended;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    (void)number;
    interrupted = 1;
}

/* dpkg would die with this process. Unlike SIG_IGN, a handler is not inherited. */
static void survive_signals(void)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    sigaction(SIGHUP, &action, NULL);
    sigaction(SIGPIPE, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

/* An update takes a while, so each decision reads the clock again. */
static struct rf_update_timing timing(const struct options *options, const rf_profile *profile)
{
    return rf_update_timing_now(&profile->updates, options->unattended, options->reboot);
}

static void emit(const struct rf_maintenance *run, enum rf_state state, const char *message)
{
    rf_emit(run->env.events, &(struct rf_event){.step = "update",
                                                .title = "Install updates",
                                                .state = state,
                                                .message = message,
                                                .seconds = -1,
                                                .code = state == RF_STATE_FAILED ? RF_FAILED : RF_OK});
}

static int update(struct rf_maintenance *run, rf_error **err)
{
    const time_t began = time(NULL);
    emit(run, RF_STARTED, NULL);
    const int installed = rf_maintenance_update(run, err);
    rf_autofree char *why = rf_error_text(*err);
    if (rf_error_code(*err) == RF_BAD_MACHINE) {
        emit(run, RF_WAITING, why);
        return -1;
    }
    json_object_set_new(run->record, "attempted", json_integer(began));
    if (installed < 0) {
        rf_problem_set(run->record, "error", "%s", why);
        emit(run, RF_STATE_FAILED, why);
        return -1;
    }
    json_object_del(run->record, "error");
    json_object_set_new(run->record, "succeeded", json_integer(began));
    rf_autofree char *names = rf_update_names(json_object_get(run->record, "installed"));
    rf_autofree char *message = installed ? rf_format("updated %s", names) : rf_strdup("nothing to install");
    emit(run, RF_DONE, message);
    return 0;
}

/* 1: the node is ready to reboot. */
static int work(const struct options *options, struct rf_maintenance *run, rf_error **err)
{
    survive_signals();
    if (rf_update_wanted(timing(options, run->profile), run->record) && update(run, err) < 0)
        return -1;
    if (!rf_update_reboot_wanted(timing(options, run->profile), run->record) || interrupted)
        return 0;
    return rf_reboot_prepare(run, false, err) < 0 ? -1 : 1;
}

static void note_postponed(json_t *record, const rf_error *error)
{
    rf_autofree char *why = rf_error_text(error);
    if (why && !json_object_get(record, "postponed"))
        rf_problem_set(record, "postponed", "%s", why);
}

/* Waiting releases the node lock, so the record is saved before. `status` shows a turn that is not passed on. */
static void pass_turn(const struct options *options, struct rf_maintenance *run)
{
    rf_leave_return(&run->leave, !options->unattended && !interrupted, NULL);
}

/* Returns the exit status, or -1 to reboot. The reports have been delivered by then. */
static int work_and_report(struct rf_call *call, struct rf_maintenance *run)
{
    const struct options *options = call->options;
    rf_autoerror rf_error *error = NULL;
    call->audience = options->unattended ? RF_AUDIENCE_JSON : call->audience;
    run->env.events = rf_call_report(call, run->profile, RF_UPDATE_SPOOL)->events;
    const int outcome = work(options, run, &error);
    const bool postponed = rf_error_code(error) == RF_BAD_MACHINE, quiet = postponed && options->unattended;
    note_postponed(run->record, postponed ? error : NULL);
    rf_update_record_save("", run->record, error ? NULL : &error);
    if (outcome <= 0)
        pass_turn(options, run);
    rf_autojson json_t *status = rf_update_status("", run->profile, rf_running_root(), time(NULL));
    rf_autofree char *summary = rf_update_status_text(status);
    summary[strlen(summary) - 1] = '\0';
    if (outcome <= 0)
        rf_lock_release(run->leave.node_lock);
    rf_call_end(call, quiet ? NULL : error, outcome > 0 ? "rebooting to complete an update" : summary);
    run->env.events = NULL;
    rf_call_deliver(call);
    return outcome > 0 ? -1 : quiet ? RF_OK : (int)rf_error_code(error);
}

static int check(struct rf_maintenance *run, bool json, rf_error **err)
{
    const int checked = rf_maintenance_check(run, err);
    if (rf_update_record_save("", run->record, checked < 0 ? NULL : err) < 0 || checked < 0)
        return -1;
    const json_t *pending = json_object_get(run->record, "pending");
    if (json)
        rf_print_json(json_pack("{s:O}", "pending", pending));
    else
        printf("%zu update%s pending.\n", json_array_size(pending), json_array_size(pending) == 1 ? " is" : "s are");
    for (size_t i = 0; !json && i < json_array_size(pending); i++)
        printf("  %s\n", json_string_value(json_array_get(pending, i)));
    return RF_OK;
}

static int check_options(struct rf_call *call)
{
    const struct options *options = call->options;
    if (options->unattended && (options->reboot || options->force))
        return rf_usage(call, "--unattended excludes --reboot and --force");
    if (options->check && (options->reboot || options->force || options->unattended))
        return rf_usage(call, "--check excludes --reboot, --force and --unattended");
    return 0;
}

static int maintain(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_profile *profile = call->node.profile;
    struct rf_lock *lock = &call->node.lock;
    if (!options->unattended && rf_node_lock(RF_RUN_DIR, WHAT, lock, NULL, err) < 0)
        return -1;
    const int locked = options->unattended ? rf_node_lock_try(RF_RUN_DIR, WHAT, lock, err) : 1;
    if (locked <= 0)
        return locked;
    rf_autojson json_t *record = rf_update_record("");
    const struct rf_update_timing start = timing(options, profile);
    rf_automaintenance struct rf_maintenance run = {
        .profile = profile,
        .env = {.runner = rf_call_runner(call)},
        .record = record,
        .leave = {.profile = profile, .env = &run.env, .command = WHAT, .node_lock = lock, .force = options->force},
        .may_leave = rf_update_may_leave(start)};
    if (options->check)
        return check(&run, call->json, err);
    rf_update_begin(start, record);
    if (!rf_update_wanted(start, record) && rf_update_check_wanted(start, record))
        rf_maintenance_check(&run, NULL); /* no alert, since a node may have no archive; `status` shows it */
    const bool reboot = rf_update_reboot_wanted(start, record);
    if (!rf_update_wanted(start, record) && !reboot && !rf_report_spool_count(RF_UPDATE_SPOOL, NULL)) {
        pass_turn(options, &run);
        return rf_update_record_save("", record, err);
    }
    const int code = work_and_report(call, &run);
    return code >= 0 ? code : rf_leave_reboot(&run.leave, err);
}

const struct rf_subcommand rf_cmd_update = {
    RF_OPERATION("update", "[--reboot] [--force] [--json] | --check [--json] | --unattended", maintain),
    .summary = "install Debian's security updates and point releases, after a snapshot",
    .help = "The node does this every night. Guests keep running unless it reboots. Ctrl-C or a lost connection does\n"
            "not interrupt the installation. If the node does not come up after --reboot, it boots the snapshot.\n"
            "Updates of Corosync, Pacemaker, SBD and DRBD's tools are installed by hand or in the maintenance window:\n"
            "the node moves its HA guests away first, and the command waits until they are protected again.\n"
            "Exit status 2: the update or reboot has to wait, for example for another cluster member.\n"
            "Exit status 3: the update failed.\n",
    RF_OPTIONS(RF_FLAG(check, "check", "only list the pending updates", .query = true, .effects = RF_CHANGES_NODE),
               RF_FLAG(reboot, "reboot", "reboot afterwards if an update requires it"),
               RF_FLAG(force, "force", "in a cluster, do not wait for the other members"),
               RF_OPTION_JSON("print events as JSON lines on standard output"),
               RF_FLAG(unattended, "unattended", "do only what the profile schedules for this time")),
    .check = check_options,
    .access = RF_ACCESS_PROFILE, /* a mistake elsewhere in the profile must not stop security updates */
    .effects = RF_CHANGES_NODE | RF_CHANGES_POWER | RF_CHANGES_CLUSTER,
};
