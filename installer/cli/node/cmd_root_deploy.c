/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root deploy: a new root beside the one that runs, from a medium; by the same steps as an installation. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "image/medium/medium.h"
#include "installer/boot/medium_mount.h"
#include "installer/boot/medium_trust.h"
#include "installer/boot/pool_support.h"
#include "installer/cli/frame.h"
#include "installer/cli/root_command.h"
#include "installer/deploy/deploy.h"
#include "installer/engine/engine.h"
#include "installer/run/cmdline.h"
#include "installer/system/trust.h"

#include <string.h>

struct options {
    const char *medium, *profile;
    bool again, allow_older;
};

/* The newest root that was unpacked from that payload; NULL: none. */
static const struct rf_root *same_payload(const rf_roots *roots, const char *digest)
{
    for (size_t i = roots->count; i-- > 0;)
        if (roots->list[i].digest && strcmp(roots->list[i].digest, digest) == 0)
            return &roots->list[i];
    return NULL;
}

/* What there is to do: *ret_number is the root's, *ret_written whether it has only to be switched to; 0 for nothing. */
static int choose_number(const struct options *options, const char *medium_dir, const rf_roots *roots,
                         unsigned *ret_number, bool *ret_written, rf_error **err)
{
    rf_automedium rf_medium *medium = NULL;
    if (rf_medium_load(medium_dir, &medium, err) < 0)
        return rf_wrap(err, "%s is not a Richtfest installation medium", options->medium);
    const struct rf_payload *payload = rf_medium_payload(medium, RF_MEDIUM_ROOT_FILE);
    if (!payload || !payload->sha256)
        return rf_fail(err, RF_BAD_MACHINE, "%s contains no root file system", options->medium);
    const struct rf_root *same = options->again ? NULL : same_payload(roots, payload->sha256);
    *ret_written = same != NULL;
    *ret_number = !same ? rf_roots_next(roots) : same->number == roots->choice.root ? 0 : same->number;
    if (same && same->failed)
        return rf_fail(err, RF_BAD_MACHINE,
                       "boot environment %u from this medium failed boot counting; use --again to redeploy it",
                       same->number);
    return 0;
}

static int walk(struct rf_session *session, const rf_deploy *deploy, bool written, rf_error **err)
{
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_autofree char *kill_at = rf_session_kill_at();
    struct rf_step_env env = {.runner = session->runner, .events = session->events};
    const struct rf_apply_options apply = {.phase = RF_PHASE_NODE, .kill_at = kill_at};
    rf_deploy_beside_steps(deploy, written, plan);
    return rf_plan_apply(plan, &env, &apply, NULL, err);
}

/* What the node got at its installation: further words for its kernel, and CAs. In a live system, what that one has for a node. */
static int read_gifts(const struct rf_root_command *command, char **ret_arguments, char **ret_ca, rf_error **err)
{
    if (command->cmdline) {
        *ret_arguments = rf_boot_arguments(command->cmdline);
        *ret_ca = rf_trust_installed("");
        return 0;
    }
    *ret_arguments = rf_cmdline_kept();
    return rf_trust_read(RF_MEDIUM_DIR, ret_ca, err);
}

static int deploy_root(struct rf_session *session, struct rf_root_command *command, const char *medium_dir,
                       unsigned number, bool written, rf_error **err)
{
    rf_autofree char *arguments = NULL, *ca = NULL;
    if (read_gifts(command, &arguments, &ca, err) < 0 || (!command->layout && rf_root_command_disks(command, err) < 0))
        return -1;
    const struct rf_site_options options = {
        .medium = medium_dir, .target = RF_ROOTS_TARGET, .kernel_arguments = arguments, .ca = ca};
    rf_autodeploy rf_deploy *deploy = rf_deploy_new(command->profile, command->machine, command->layout, &options);
    rf_deploy_make_beside(deploy, number, command->roots->running);
    return walk(session, deploy, written, err);
}

static int deploy_and_report(struct rf_call *call, struct rf_root_command *command, const char *medium_dir,
                             unsigned number, bool written)
{
    rf_autoerror rf_error *error = NULL;
    const struct options *options = call->options;
    const rf_profile *profile = command->profile;
    const bool live = options->profile != NULL;
    struct rf_session *session =
        rf_call_session(call, live ? RF_RUN_DIR "/events.jsonl" : RF_STATE_EVENTS, profile->node.id);
    rf_session_report(session, profile->node.id, profile->report.url, live ? NULL : RF_STATE_DIR "/report-root.spool");
    rf_emit_message(session->events, RF_STARTED,
                    "Richtfest %s: deploying boot environment %u next to boot environment %u on node %s", RF_VERSION,
                    number, command->roots->running, profile->node.id);
    rf_autofree char *said = rf_format(
        "boot environment %u boots next, with boot counting; run 'sudo richtfest reboot' when convenient", number);
    deploy_root(session, command, medium_dir, number, written, &error);
    rf_lock_release(&command->lock);
    return rf_call_end(call, error, said);
}

/* Else the images that the medium has for guests would be copied onto the system's array, and lie there unseen as soon as their volume is mounted. */
static int need_volumes(rf_error **err)
{
    if (rf_node_check(err) < 0 || rf_private_there("", err) < 0)
        return -1;
    if (rf_is_mounted(RF_POOL_DIR))
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "the images volume is not mounted at " RF_POOL_DIR
        ", so the new guest images would go to the wrong disk; nothing was written. Run `richtfest status` to see "
        "whether it is locked (`richtfest unlock`), or `systemctl status var-lib-libvirt-images.mount` for the cause");
}

static int deploy(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    rf_autorootcommand struct rf_root_command command = {0};
    rf_autofree char *medium_dir = NULL;
    unsigned number = 0;
    bool written = false;
    const char *what = "richtfest root deploy";
    options->medium = call->words[0];
    if (!options->profile && need_volumes(err) < 0)
        return -1;
    const int opened = options->profile ? rf_root_command_open_live(&command, options->profile, what, err)
                                        : rf_root_command_open(&command, what, err);
    if (opened < 0)
        return -1;
    if (command.problems.count)
        return rf_fail_problems(err, RF_BAD_PROFILE, &command.problems);
    if (!rf_roots_find(command.roots, command.roots->running))
        return rf_fail(err, RF_BAD_MACHINE,
                       "the running system is not a boot environment on this node's system volume");
    /* Now, and not after minutes in which nobody else could say that it is good */
    if (rf_roots_on_trial(command.roots))
        return rf_root_fail_trial(command.roots, err);
    if (rf_medium_mount(command.runner, options->medium, &medium_dir, err) < 0 ||
        rf_medium_admit(command.profile, medium_dir, options->allow_older, err) < 0 ||
        rf_medium_require_pools(medium_dir, err) < 0 ||
        choose_number(options, medium_dir, command.roots, &number, &written, err) < 0)
        return -1;
    if (number)
        return deploy_and_report(call, &command, medium_dir, number, written);
    printf(
        "boot environment %u is from this medium and is already the default; nothing to do (use --again to redeploy)\n",
        command.roots->choice.root);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_root_deploy = {
    RF_OPERATION("root deploy", "MEDIUM [--profile FILE] [--again] [--allow-older] [--json]", deploy),
    .summary = "upgrade the node by deploying an ISO as a new boot environment",
    .help = "MEDIUM is a Richtfest ISO file, a drive (/dev/sr0) or a mounted ISO.\n"
            "The node keeps running until you reboot it. If the new boot environment is not healthy within three "
            "boots, the\n"
            "node falls back to the current one. Data, guests, host keys, machine-id and profile are kept. Manually\n"
            "installed packages are not carried over.\n"
            "If no boot environment starts: boot the ISO, choose its shell, download the profile (curl), and run\n"
            "'richtfest root deploy " RF_MEDIUM_DIR " --profile FILE --again'.\n",
    RF_OPTIONS(RF_TEXT(profile, "profile", "FILE", "repair the unbootable node of this profile from the ISO's shell"),
               RF_FLAG(again, "again", "deploy even if a boot environment from this medium exists"),
               RF_FLAG(allow_older, "allow-older", "with `updates.signers`, accept a signed but older ISO"),
               RF_OPTION_JSON("print events as JSON lines on standard output")),
    .words = {1, 1, "expected one installation medium: an ISO file, a drive or a mount point"},
    .effects = RF_USES_FILES | RF_GIVES_ROOT | RF_CHANGES_NODE,
    .outlives_session = true,
};
