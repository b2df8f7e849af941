/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest clone: an export, followed by an import or by the start of a trial. Each takes its own claim. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/argv.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/admission/require.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/record.h"
#include "postinstall/operations/guest_export.h"
#include "postinstall/operations/guest_import.h"
#include "postinstall/operations/trial.h"

#include <string.h>

#define WHAT "richtfest guest clone"

struct options {
    bool trial;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, trial, "trial", "start an isolated, temporary copy of any guest instead"),
    {0}};

static const struct rf_node_guest *find(const rf_node_model *model, const char *name, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    if (!guest)
        rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; add it to the profile first", name);
    return guest;
}

static int check_copy(const struct rf_node_guest *source, const struct rf_node_guest *copy, rf_error **err)
{
    const char *from = source->asked->name, *to = copy->asked->name;
    if (!rf_guest_foreign(source) || source->recipe->fetch.installer)
        return rf_fail(err, RF_FAILED,
                       "%s has its address, accounts and certificates on its disk, so a second one would "
                       "conflict with it; use --trial for an isolated copy",
                       from);
    if (rf_require(copy->node, to, RF_DO_CLONE_INTO, err) < 0)
        return -1;
    if (rf_guest_settled(copy) || !rf_disks_blank(copy))
        return rf_fail(err, RF_FAILED, "%s already has a disk; choose a new guest, or delete it first", to);
    if (!rf_guest_foreign(copy) || copy->recipe->uefi != source->recipe->uefi ||
        rf_guest_disk_count(copy) != rf_guest_disk_count(source))
        return rf_fail(err, RF_FAILED, "give %s the recipe `custom`, and the firmware and data disks of %s", to, from);
    return 0;
}

static int export(const char *name, const char *directory, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_on_node_claim(&node, name, RF_OP_EXPORT, err) < 0)
        return -1;
    const struct rf_node_guest *guest = find(node.model, name, err);
    if (!guest || rf_require(node.model, name, RF_DO_CLONE, err) < 0)
        return -1;
    rf_autofree char *missing = rf_added_devices_list(guest);
    if (missing)
        printf("the copy of %s gets none of its added devices: %s\n", name, missing);
    return rf_guest_export(runner, node.model, name, directory, false, err) < 0 ? -1 : 0;
}

static int clone_to(const char *from, const char *to, const char *directory, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *paths = json_array();
    rf_autoargv struct rf_argv files = {0};
    if (export(from, directory, err) < 0 || rf_on_node_claim(&node, to, RF_OP_IMPORT, err) < 0)
        return -1;
    const struct rf_node_guest *source = find(node.model, from, err), *copy = source ? find(node.model, to, err) : NULL;
    if (!copy || check_copy(source, copy, err) < 0)
        return -1;
    for (size_t i = 0; i < rf_guest_disk_count(copy); i++) {
        rf_autofree char *path = rf_guest_export_path(directory, from, i);
        json_array_append_new(paths, json_string(path));
        rf_argv_add(&files, json_string_value(json_array_get(paths, i)));
    }
    rf_argv_add(&files, NULL);
    if (rf_guest_import(runner, copy, files.words, NULL, err) < 0)
        return -1;
    printf("cloned %s to %s; run 'richtfest apply --node' to define and start it\n"
           "it has the same host name, keys and passwords; change them, on Windows with sysprep\n",
           from, to);
    if (copy->recipe->plain != source->recipe->plain || copy->recipe->scsi != source->recipe->scsi)
        printf("it may not boot unless you give it the `drivers` of %s\n", from);
    return 0;
}

/* The controller is copied last, so that it knows the guest's latest password. */
static int start_trial(const struct rf_node_guest *seen, const char *directory, rf_error **err)
{
    const char *name = seen->asked->name;
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_trial_check(seen, err) < 0 || export(name, directory, err) < 0 ||
        (rf_own_controller(seen) && export(seen->directory->asked->name, directory, err) < 0) ||
        rf_on_node_open_alone(&node, WHAT, err) < 0)
        return -1;
    const struct rf_node_guest *guest = find(node.model, name, err);
    if (!guest || rf_trial_start(runner, guest, directory, err) < 0)
        return -1;
    printf("started %s" RF_TRIAL_SUFFIX " with the address %s in the network namespace of that name\n"
           "powering it off discards its disks; end the trial with 'richtfest guest delete %s" RF_TRIAL_SUFFIX
           " --with-its-disk'\n",
           name, guest->address, name);
    return 0;
}

/* `to` NULL: a trial. The next clone or `watch-guests` removes what a killed one has left. */
static int clone_guest(const char *from, const char *to, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autolock struct rf_lock lock = {0};
    if (rf_on_node_open(&node, err) < 0)
        return -1;
    const struct rf_node_guest *source = find(node.model, from, err);
    const struct rf_node_guest *copy = source && to ? find(node.model, to, err) : NULL;
    if (!source || (to && (!copy || check_copy(source, copy, err) < 0)))
        return -1;
    if (!rf_guest_settled(source))
        return rf_fail(err, RF_FAILED, "%s has no system to copy yet", from);
    const int taken = rf_record_try_lock(rf_record("", RF_LOCK_CLONE, NULL), WHAT, &lock, err);
    if (taken <= 0)
        return taken < 0 ? -1 : rf_fail(err, RF_FAILED, "another clone is being made; wait until it has finished");
    if (rf_remove_tree(RF_CLONE_DIR, err) < 0 || rf_make_dirs(RF_CLONE_DIR, 0711, err) < 0)
        return -1;
    const int result = to ? clone_to(from, to, RF_CLONE_DIR, err) : start_trial(source, RF_CLONE_DIR, err);
    return rf_remove_tree(RF_CLONE_DIR, result < 0 ? NULL : err) < 0 ? -1 : result;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != (options.trial ? 1 : 2))
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected a guest, and either a new guest or --trial");
    return clone_guest(words[0], options.trial ? NULL : words[1], &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_clone = {
    .name = "guest clone",
    .usage = "GUEST (NEW | --trial)",
    .summary = "copy a guest, for good or for an isolated trial",
    .options = known,
    .help = "NEW is a guest of the profile that has no disk yet; GUEST has the recipe 'custom' or 'image'. A trial "
            "includes\n"
            "a copy of the domain controller, and reaches nothing else. Snapshots and TPM state are not copied.\n",
    .outlives_session = true,
    .run = run,
};
