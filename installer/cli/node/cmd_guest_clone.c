/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest clone: takes the claims for the parts of postinstall/operations/clone.h. */
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "postinstall/model/directories.h"
#include "postinstall/operations/clone.h"
#include "postinstall/operations/trial.h"

struct options {
    bool trial;
};

static int export(rf_runner *runner, const char *name, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *omitted = NULL;
    if (rf_on_node_claim(&node, name, RF_OP_EXPORT, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_find_guest(node.model, name, RF_HINT_ADD, err);
    const int result = guest ? rf_clone_export(runner, guest, &omitted, err) : -1;
    if (omitted)
        printf("the copy of %s gets none of its added devices: %s\n", name, omitted);
    return result;
}

static int clone_to(rf_runner *runner, const char *from, const char *to, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (export(runner, from, err) < 0 || rf_on_node_claim(&node, to, RF_OP_IMPORT, err) < 0)
        return -1;
    const struct rf_node_guest *source = rf_find_guest(node.model, from, RF_HINT_ADD, err);
    const struct rf_node_guest *copy = source ? rf_find_guest(node.model, to, RF_HINT_ADD, err) : NULL;
    if (!copy || rf_clone_import(runner, source, copy, err) < 0)
        return -1;
    printf("cloned %s to %s; run 'richtfest apply --node' to define and start it\n"
           "it has the same host name, keys and passwords; change them, on Windows with sysprep\n",
           from, to);
    if (copy->recipe->plain != source->recipe->plain || copy->recipe->scsi != source->recipe->scsi)
        printf("it may not boot unless you give it the `drivers` of %s\n", from);
    return 0;
}

/* The controller is copied last, so that it knows the guest's latest password. */
static int start_trial(rf_runner *runner, const struct rf_node_guest *seen, rf_error **err)
{
    const char *name = seen->asked->name;
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_trial_check(seen, false, err) < 0 || export(runner, name, err) < 0 ||
        (rf_own_controller(seen) && export(runner, seen->directory->asked->name, err) < 0) ||
        rf_on_node_open_alone(&node, "richtfest guest clone", err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_find_guest(node.model, name, RF_HINT_ADD, err);
    if (!guest || rf_trial_start(runner, guest, RF_CLONE_DIR, err) < 0)
        return -1;
    printf("started %s" RF_TRIAL_SUFFIX " with the address %s in the network namespace of that name\n"
           "powering it off discards its disks; end the trial with 'richtfest guest delete %s" RF_TRIAL_SUFFIX
           " --with-its-disk'\n",
           name, guest->address, name);
    return 0;
}

static int check(struct rf_call *call)
{
    const struct options *options = call->options;
    return call->count == (options->trial ? 1 : 2) ? 0 : rf_wrong_words(call);
}

static int run(struct rf_call *call, rf_error **err)
{
    const char *from = call->words[0], *to = call->words[1];
    rf_runner *runner = rf_call_runner(call);
    rf_autolock struct rf_lock lock = {0};
    const struct rf_node_guest *source = rf_find_guest(call->node.model, from, RF_HINT_ADD, err);
    const struct rf_node_guest *copy = source && to ? rf_find_guest(call->node.model, to, RF_HINT_ADD, err) : NULL;
    if (!source || (to && (!copy || rf_clone_check(source, copy, err) < 0)) || rf_clone_begin(source, &lock, err) < 0)
        return -1;
    const int result = to ? clone_to(runner, from, to, err) : start_trial(runner, source, err);
    return rf_clone_end(call->node.model, result < 0 ? NULL : err) < 0 ? -1 : result;
}

const struct rf_subcommand rf_cmd_guest_clone = {
    RF_COMMAND("guest clone", "GUEST (NEW | --trial)", run),
    .summary = "copy a guest, for good or for an isolated trial",
    .help = "NEW is a guest of the profile that has no disk yet; GUEST has the recipe 'custom' or 'image'. A trial "
            "includes\n"
            "a copy of the domain controller, and reaches nothing else. Snapshots and TPM state are not copied.\n",
    RF_OPTIONS(RF_FLAG(trial, "trial", "start an isolated, temporary copy of any guest instead")),
    .words = {1, 2, "expected a guest, and either a new guest or --trial"},
    .check = check,
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_GUEST | RF_CHANGES_GUEST | RF_CHANGES_POWER,
    .outlives_session = true,
};
