/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest clone: takes the claims for the parts of postinstall/operations/clone.h. */
#include "base/core/paths.h"
#include "installer/cli/edit/edit_command.h"
#include "installer/cli/frame.h"
#include "installer/engine/stored.h"
#include "postinstall/model/directories.h"
#include "postinstall/operations/clone.h"
#include "postinstall/operations/trial.h"

struct options {
    struct rf_edit_options edit;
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
    struct options *options = call->options;
    options->edit.stores_only = true;
    if (call->json && !options->edit.dry_run)
        return rf_usage(call, "--json requires --dry-run");
    if (options->trial && options->edit.dry_run)
        return rf_usage(call, "--trial excludes --dry-run");
    return call->count == (options->trial ? 1 : 2) ? 0 : rf_wrong_words(call);
}

/* The copy leaves out what only one guest may have, and starts without HA or replication. */
static int make_entry(struct rf_call *call, const rf_profile *profile, struct rf_edits *edits, rf_error **err)
{
    static const char *const omitted[] = {"address",        "mac",
                                          "lan.address",    "lan.gateway",
                                          "lan.router",     "ha",
                                          "replicate",      "node",
                                          "state",          "settings.uuid",
                                          "settings.host",  "public.ports",
                                          "public.address", "public.address6",
                                          "public.dns_name"};
    const char *name = call->words[1];
    if (rf_profile_guest(profile, name))
        return 0;
    rf_autofree char *path = rf_format("guests[%s]", call->words[0]);
    const rf_node *original = rf_node_find(profile->document, path);
    if (!original)
        return rf_fail(err, RF_BAD_MACHINE, "the profile has no guest '%s'", call->words[0]);
    rf_autonode rf_node *entry = rf_alloc(sizeof(*entry));
    rf_node_assign(entry, original);
    rf_node_assign((rf_node *)rf_node_child(entry, "name"), &(rf_node){.text = (char *)name, .plain = true});
    rf_edits_add(edits, RF_EDIT_APPEND, "guests", entry);
    for (size_t i = 0; i < RF_COUNT(omitted); i++) {
        rf_autofree char *key = rf_format("guests[%zu].%s", profile->guests_count, omitted[i]);
        rf_edits_add(edits, RF_EDIT_UNSET, key, NULL);
    }
    rf_autofree char *home = rf_format("guests[%zu].node", profile->guests_count);
    if (profile->cluster.id)
        rf_edits_add(edits, RF_EDIT_SET, home, &(rf_node){.text = profile->node.id, .plain = true});
    return 0;
}

static int add_entry(struct rf_call *call, const rf_profile *profile, rf_error **err)
{
    rf_autoedits struct rf_edits edits = {0};
    if (make_entry(call, profile, &edits, err) < 0 || rf_stored_edit(rf_call_env(call), &edits, err) < 0)
        return rf_wrap(err, "cannot add %s to the profile", call->words[1]);
    return 0;
}

static int preview(struct rf_call *call, rf_error **err)
{
    const rf_node_model *model = call->node.model;
    const struct rf_node_guest *source = rf_find_guest(model, call->words[0], RF_HINT_LIST, err);
    const struct rf_node_guest *copy = rf_node_guest_named(model, call->words[1]);
    if (!source || (copy ? rf_clone_check(source, copy, err) : rf_clone_check_new(source, call->words[1], err)) < 0)
        return -1;
    return rf_edit_run(call, make_entry, NULL, err);
}

static int add_if_missing(struct rf_call *call, rf_error **err)
{
    const char *from = call->words[0], *to = call->words[1];
    rf_autoonnode struct rf_on_node node = {0};
    if (!to || rf_node_guest_named(call->node.model, to))
        return 0;
    if (rf_on_node_open_alone(&node, "richtfest guest clone", err) < 0)
        return -1;
    const struct rf_node_guest *source = rf_find_guest(node.model, from, RF_HINT_LIST, err);
    if (!source || rf_clone_check_new(source, to, err) < 0 || add_entry(call, source->node->profile, err) < 0)
        return -1;
    rf_on_node_close(&call->node);
    return rf_on_node_open(&call->node, err);
}

static int run(struct rf_call *call, rf_error **err)
{
    const char *from = call->words[0], *to = call->words[1];
    rf_runner *runner = rf_call_runner(call);
    rf_autolock struct rf_lock lock = {0};
    if (((const struct options *)call->options)->edit.dry_run)
        return preview(call, err);
    if (add_if_missing(call, err) < 0)
        return -1;
    const struct rf_node_guest *source = rf_find_guest(call->node.model, from, RF_HINT_ADD, err);
    const struct rf_node_guest *copy = source && to ? rf_find_guest(call->node.model, to, RF_HINT_ADD, err) : NULL;
    if (!source || (to && (!copy || rf_clone_check(source, copy, err) < 0)) || rf_clone_begin(source, &lock, err) < 0)
        return -1;
    const int result = to ? clone_to(runner, from, to, err) : start_trial(runner, source, err);
    return rf_clone_end(call->node.model, result < 0 ? NULL : err) < 0 ? -1 : result;
}

const struct rf_subcommand rf_cmd_guest_clone = {
    RF_COMMAND("guest clone", "GUEST (NEW [--dry-run [--json]] | --trial)", run),
    .summary = "copy a guest, for good or for an isolated trial",
    .help =
        "GUEST has the recipe 'custom' or 'image'. NEW is added to the profile, unless it is there without a disk.\n"
        "A trial includes a copy of the domain controller, and reaches nothing else.\n"
        "Snapshots and TPM state are not copied.\n",
    RF_OPTIONS(RF_FLAG(trial, "trial", "start an isolated, temporary copy of any guest instead"),
               RF_OPTION_FLAG(struct rf_edit_options, dry_run, "dry-run", "only show how the profile would change",
                              .query = true, .effects = RF_READS_NODE | RF_REVEALS_SECRETS),
               RF_OPTION_JSON("with --dry-run, print the plan as JSON")),
    .words = {1, 2, "expected a guest, and either a new guest or --trial"},
    .check = check,
    .access = RF_ACCESS_OPEN,
    .effects = RF_READS_GUEST | RF_CHANGES_GUEST | RF_CHANGES_POWER | RF_CHANGES_NODE,
    .outlives_session = true,
};
