/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest apply: walks the plan. The installer, the node's convergence and repairs all are this. */
#include "base/core/error_prefix.h"
#include "base/core/file.h"
#include "base/core/paths.h"
#include "base/http/report_queue.h"
#include "installer/cli/apply.h"
#include "installer/cli/frame.h"
#include "installer/engine/cluster_apply.h"
#include "installer/engine/delivery.h"
#include "installer/engine/engine.h"
#include "installer/engine/leave.h"
#include "installer/engine/stored.h"
#include "installer/live/live.h"
#include "installer/run/audit_profile.h"
#include "installer/run/inputs.h"
#include "installer/run/keep_profile.h"
#include "installer/run/live_network.h"
#include "installer/run/node_lock.h"
#include "installer/status/last_run.h"
#include "installer/system/trust.h"
#include "postinstall/harden/lockout.h"
#include "postinstall/uplink/uplink.h"
#include "profiles/drift.h"
#include "raid/disk/grub_mask.h"

#include <string.h>

struct options {
    const char *medium, *profile, *replaces;
    bool live, node, unattended, skip_unhealthy;
};

/* Exactly one of the three says where the profile comes from. */
static int check(struct rf_call *call)
{
    struct options *options = call->options;
    options->profile = options->node ? RF_STATE_PROFILE : call->words[0];
    if (call->count + options->live + options->node != 1)
        return rf_wrong_words(call);
    if (options->unattended && !options->node)
        return rf_usage(call, "--unattended requires --node");
    call->access = options->node ? RF_ACCESS_NODE : RF_ACCESS_NONE;
    call->audience = options->unattended && !call->json ? RF_AUDIENCE_CONSOLES : call->audience;
    return 0;
}

/* A node's own profile is kept already; another one takes its place there, or the next boot would undo it. */
static const char *keep_at(const struct options *options)
{
    return !options->node && rf_exists(RF_STATE_PROFILE) ? RF_STATE_PROFILE : NULL;
}

/* The names of the guests whose settings `profile` leaves as they are stored, as an object's keys. */
static json_t *unchanged_guests(const rf_profile *profile)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *stored = NULL;
    json_t *names = json_object();
    for (size_t i = rf_node_profile(&stored, &ignored, NULL) < 0 ? 0 : stored->guests_count; i-- > 0;) {
        const struct rf_guest *was = &stored->guests[i], *is = rf_profile_guest(profile, was->name);
        if (is && (was->settings == is->settings || json_equal(was->settings, is->settings)))
            json_object_set_new(names, was->name, json_true());
    }
    return names;
}

static int engage(struct rf_session *session, const struct options *options, const rf_profile *profile, rf_error **err)
{
    rf_autofree char *ca = NULL;
    if (rf_trust_read(options->medium, &ca, err) < 0)
        return -1;
    rf_autojson json_t *unchanged = options->skip_unhealthy ? unchanged_guests(profile) : NULL;
    const struct rf_site_options where = {.medium = options->medium,
                                          .target = RF_RUN_DIR "/target",
                                          .ca = ca,
                                          .keep = keep_at(options),
                                          .unattended = options->unattended,
                                          .skip_unhealthy = unchanged};
    rf_autoprofile rf_profile *merged = NULL;
    rf_automachine rf_machine *machine = NULL;
    if (rf_cluster_before_apply(session, profile, &where, &merged, err) < 0 || rf_read_machine(NULL, &machine, err) < 0)
        return -1;
    if (!options->node && rf_delivery_admit(profile, machine, err) < 0)
        return -1;
    if (machine->environment == RF_ENV_NODE) /* now, as the run may take hours; its end reports a failure */
        rf_grub_masks_update("", NULL);
    return rf_engine_apply(session, merged ? merged : profile, machine, &where, NULL, err);
}

/* A member that loses its peers during a network change would reset itself. An unattended run moves no guests for
 * that; its step `uplink` refuses instead. */
static int engage_guarded(struct rf_call *call, const struct options *options, const rf_profile *profile,
                          rf_error **err)
{
    rf_autoleave struct rf_leave leave = {
        .profile = profile, .env = rf_call_env(call), .command = "richtfest apply", .node_lock = &call->node.lock};
    if (!options->unattended && rf_leave_needed() && rf_uplink_interrupts(profile) && rf_leave(&leave, false, err) < 0)
        return rf_wrap(err, "the profile was not applied, because it changes the uplink");
    return engage(&call->session, options, profile, err);
}

/* Lets the next one on before the last reports are delivered, which may take a minute. */
static int apply(struct rf_call *call, const struct options *options, const rf_profile *profile)
{
    bool on_node = rf_exists(RF_STATE_PROFILE);
    rf_autoerror rf_error *error = NULL;
    struct rf_session *session =
        rf_call_session(call, on_node ? RF_STATE_EVENTS : RF_RUN_DIR "/events.jsonl", profile->node.id);
    if (on_node)
        rf_events_add(session->events, rf_sink_last_run(RF_STATE_LAST_RUN));
    if (on_node) /* what mdadm's monitor could not deliver; left there where that fails */
        rf_report_spool_move(RF_STATE_SPOOL_MD, RF_STATE_SPOOL, NULL);
    if (!options->node && options->profile &&
        rf_delivery_verify_file(options->profile, profile, options->medium, &error) < 0)
        return rf_call_end(call, error, NULL); /* neither its network settings nor its report.url are trusted */
    rf_live_network_profile(session, profile);
    rf_session_report(session, profile->node.id, profile->report.url,
                      on_node ? RF_STATE_SPOOL : RF_RUN_DIR "/report.spool");
    if (on_node)
        rf_audit_profile("found the stored profile changed:");
    int outcome = engage_guarded(call, options, profile, &error);
    if (on_node && outcome >= 0)
        rf_profile_mark_applied();
    rf_lock_release(&call->node.lock);
    rf_cluster_after_apply(session);
    return rf_call_end(call, error,
                       session->unfit ? "finished with profile mismatches or actions for an administrator; see above"
                                      : "the profile is applied");
}

/* Who reads what a service says? Without a word at report.url guests would stay down, and nobody knew. The spool is another run's, which may be at work. */
static int report_profile(struct rf_call *call, int code)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_autoerror rf_error *error = NULL;
    if (rf_node_profile(&profile, &problems, NULL) < 0)
        return code;
    rf_call_report(call, profile, NULL);
    rf_fail(&error, (enum rf_code)code,
            "this boot environment (Richtfest %s) rejects the node's profile, so the guests are not managed; for "
            "details run `richtfest check " RF_STATE_PROFILE "`",
            RF_VERSION);
    return rf_call_end(call, error, NULL);
}

/* "own_sha256" of `status --json` is for a member whose shared sections another member has just changed. */
static int check_replaced(const char *expected, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *stored = NULL;
    char whole[RF_SHA256_HEX], own[RF_SHA256_HEX];
    if (rf_node_profile(&stored, &ignored, err) < 0)
        return -1;
    rf_sha256(stored->text, strlen(stored->text), whole);
    rf_drift_own_digest(stored, own);
    if (strcmp(expected, whole) == 0 || strcmp(expected, own) == 0)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE, "the node's " RF_PROFILE_CHANGED "; review it with 'richtfest fleet pull'");
}

int rf_apply_edited(struct rf_call *call, const rf_profile *profile, const char *base, rf_error **err)
{
    rf_autofree char *what = rf_format("richtfest %s", call->command->name);
    if (rf_node_lock(RF_RUN_DIR, what, &call->node.lock, NULL, err) < 0 ||
        rf_stored_require_base(rf_call_runner(call), base, err) < 0 || rf_lockout_check(profile, err) < 0)
        return -1;
    return apply(call, &(struct options){.medium = RF_MEDIUM_DIR, .skip_unhealthy = true}, profile);
}

/* Two runs at once would take each other's half-made guests for their own. What is wrong with the profile is said without waiting; one that was
 * changed while this waited counts as it is now, or the run before would be undone. */
static int apply_alone(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autoprofile rf_profile *profile = NULL, *changed = NULL;
    bool waited = false;
    if (options->live)
        return rf_live_run(options->medium);
    int code = rf_command_profile(call, options->profile, true, &profile);
    if (code != RF_OK)
        return options->unattended ? report_profile(call, code) : code;
    const char *what = options->node ? "richtfest apply --node" : "richtfest apply";
    if (rf_as_root(err) < 0 || rf_node_lock(RF_RUN_DIR, what, &call->node.lock, &waited, err) < 0)
        return -1;
    waited = waited && strcmp(options->profile, "-") != 0; /* standard input can't be read twice */
    if (waited && (code = rf_command_profile(call, options->profile, true, &changed)) != RF_OK)
        return options->unattended ? report_profile(call, code) : code;
    const rf_profile *counts = changed ? changed : profile;
    if (rf_profile_check_node(counts, RF_STATE_PROFILE, err) < 0 || rf_lockout_check(counts, err) < 0 ||
        (options->replaces && check_replaced(options->replaces, err) < 0))
        return -1;
    return apply(call, options, counts);
}

const struct rf_subcommand rf_cmd_apply = {
    RF_OPERATION("apply", "PROFILE [--medium DIR] [--json] | --live | --node [--unattended]", apply_alone),
    .summary = "execute the plan to install, update or repair a node",
    .help = "Repeating the command is safe: completed steps are skipped.\n"
            "On a node, PROFILE must have that node's node.id. It is stored and applied at every later boot.\n"
            "New disks (replacements, spares, or disks to grow onto) are added too; with --unattended, only if the\n"
            "profile sets 'storage.replace: auto'.\n"
            "The command waits for any other run, and for 'richtfest guest' commands that make changes.\n",
    RF_OPTIONS(
        RF_TEXT(medium, "medium", "DIR", "install from the ISO mounted at DIR (default: " RF_MEDIUM_DIR ")"),
        RF_TEXT(replaces, "replaces", "SHA256", "refuse unless the node's stored profile still has this checksum"),
        RF_OPTION_JSON("print events as JSON lines on standard output"),
        RF_FLAG(live, "live", "find the profile, install and reboot (in the live system)"),
        RF_FLAG(node, "node", "apply the node's stored profile and start its guests"),
        RF_FLAG(unattended, "unattended", "run --node as a service: add new disks only if the profile allows it"),
        RF_FLAG(skip_unhealthy, "skip-unhealthy",
                "do not wait for guests that failed their last check and keep their settings")),
    RF_DEFAULTS(.medium = RF_MEDIUM_DIR),
    .words = {0, 1, "expected one profile, --live or --node"},
    .check = check,
    .effects = RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_NODE | RF_CHANGES_POWER | RF_CHANGES_GUEST |
               RF_CHANGES_USERS | RF_CHANGES_CLUSTER,
    .outlives_session = true,
};
