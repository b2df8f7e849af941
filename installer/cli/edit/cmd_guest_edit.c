/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest add, set, remove. */
#include "base/core/memory.h"
#include "installer/cli/edit/edit_command.h"
#include "installer/cli/edit/like.h"
#include "installer/cli/workstation/new_profile.h"

struct options {
    struct rf_edit_options edit;
    const char *recipe, *cores, *memory, *disk, *pool, *bridge;
    struct rf_argv like;
};

static int require_guest(const rf_profile *profile, const char *name, rf_error **err)
{
    return rf_profile_guest(profile, name)
               ? 0
               : rf_fail(err, RF_BAD_PROFILE, "the profile has no guest '%s'; 'richtfest guest add' adds one", name);
}

static int make_set(struct rf_call *call, const rf_profile *profile, struct rf_edits *edits, rf_error **err)
{
    rf_autofree char *prefix = rf_format("guests[%s].", call->words[0]), *name = rf_format("%sname", prefix);
    if (require_guest(profile, call->words[0], err) < 0 || rf_edit_words(edits, prefix, call->words + 1, err) < 0)
        return -1;
    for (size_t i = 0; i < edits->count; i++)
        if (rf_same(edits->items[i].path, name))
            return rf_fail(err, RF_BAD_PROFILE, "a guest cannot be renamed; 'richtfest guest clone' copies it");
    return 0;
}

static int set(struct rf_call *call, rf_error **err)
{
    return rf_edit_run(call, make_set, NULL, err);
}

const struct rf_subcommand rf_cmd_guest_set = {
    RF_OPERATION("guest set", "GUEST KEY=VALUE… " RF_EDIT_USAGE, set),
    .summary = "change a guest in the profile: its size, network, backups or settings",
    .help = "For example: memory=16GiB data_disks+=500GB backup.every=4h state=stopped "
            "settings.port=3389\n" RF_EDIT_VALUES_HELP RF_EDIT_HELP,
    RF_OPTIONS_OF(struct rf_edit_options, RF_EDIT_OPTIONS),
    .words = {2, RF_MANY, "expected a guest and KEY=VALUE"},
    RF_EDIT_ROW,
};

static int take_hardware(struct rf_call *call, const char *prefix, struct rf_edits *edits, rf_error **err)
{
    struct rf_argv *files = &((struct options *)call->options)->like;
    if (!files->count)
        return 0;
    rf_argv_add(files, NULL);
    return rf_edits_like(edits, prefix, files->words, rf_call_runner(call), err);
}

static int make_add(struct rf_call *call, const rf_profile *profile, struct rf_edits *edits, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    if (rf_profile_guest(profile, name))
        return rf_fail(err, RF_BAD_PROFILE, "the profile already has a guest '%s'; 'richtfest guest set' changes it",
                       name);
    rf_autonode rf_node *entry = rf_new_guest(profile, name, options->recipe, options->bridge);
    rf_edits_add(edits, RF_EDIT_APPEND, "guests", entry);

    /* By its index, because the name has not been validated yet. */
    rf_autofree char *prefix = rf_format("guests[%zu].", profile->guests_count);
    if (take_hardware(call, prefix, edits, err) < 0)
        return -1;
    const bool elsewhere = !rf_same(rf_profile_home(profile, &(struct rf_guest){0}), profile->node.id);
    const char *const values[][2] = {{"cores", options->cores},
                                     {"memory", options->memory},
                                     {"disk", options->disk},
                                     {"pool", options->pool},
                                     {"node", elsewhere ? profile->node.id : NULL}};
    for (size_t i = 0; i < RF_COUNT(values); i++) {
        rf_autofree char *word = values[i][1] ? rf_format("%s=%s", values[i][0], values[i][1]) : NULL;
        if (word && rf_edits_parse(edits, prefix, word, err) < 0)
            return -1;
    }
    return rf_edit_words(edits, prefix, call->words + 1, err);
}

static int add(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    if (!options->recipe)
        return rf_usage(call, "--recipe is required; 'richtfest recipe list' shows them, and 'windows' is one more");
    rf_autofree char *next =
        rf_format("give %s its system with 'richtfest guest cdrom' or 'richtfest guest import'", call->words[0]);
    return rf_edit_run(call, make_add, rf_new_needs_system(options->recipe) ? next : NULL, err);
}

const struct rf_subcommand rf_cmd_guest_add = {
    RF_OPERATION("guest add", "GUEST --recipe RECIPE [OPTION…] [KEY=VALUE…] " RF_EDIT_USAGE, add),
    .summary = "add a guest to the profile, and create it",
    .help = "The guest gets the defaults of 'richtfest new': it joins the domain, and its hostname is derived.\n"
            "In a cluster, it is created on this node.\n" RF_EDIT_VALUES_HELP RF_EDIT_HELP,
    RF_OPTIONS(RF_TEXT(recipe, "recipe", "RECIPE", "use this recipe, or 'windows' for your own Windows ISO or VM"),
               RF_TEXT(cores, "cores", "COUNT", "set the number of vCPUs"),
               RF_TEXT(memory, "memory", "SIZE", "set the memory, as in 8GiB"),
               RF_TEXT(disk, "disk", "SIZE", "set the size of the boot disk"),
               RF_TEXT(pool, "pool", "POOL", "create the disks in this pool"),
               RF_TEXT(bridge, "bridge", "BRIDGE", "add a NIC on this bridge"),
               RF_OPTION_LIST(struct options, like, "like", "FILE",
                              "take the hardware of this VM; repeat it for each file of 'guest import'"),
               RF_EDIT_OPTIONS),
    .words = {1, RF_MANY, "expected a name for the guest"},
    RF_EDIT_ROW,
};

/* They would make the profile invalid. */
static int remove_references(const struct rf_guest *guest, const char *name, struct rf_edits *edits, rf_error **err)
{
    rf_autofree char *prefix = rf_format("guests[%s].", guest->name), *reach = rf_format("reach-=%s", name);
    for (size_t i = 0; i < guest->reach_count; i++)
        if (rf_same(guest->reach[i], name) && rf_edits_parse(edits, prefix, reach, err) < 0)
            return -1;
    return rf_same(guest->start_after, name) ? rf_edits_parse(edits, prefix, "start_after=", err) : 0;
}

static int make_remove(struct rf_call *call, const rf_profile *profile, struct rf_edits *edits, rf_error **err)
{
    rf_autofree char *path = rf_format("guests[%s]", call->words[0]);
    for (size_t i = 0; i < profile->guests_count; i++)
        if (remove_references(&profile->guests[i], call->words[0], edits, err) < 0)
            return -1;
    rf_edits_add(edits, RF_EDIT_UNSET, path, NULL);
    for (size_t i = 0; i < profile->access.staff_count; i++) {
        rf_autofree char *word = rf_format("access.staff[%zu].guests-=%s", i, call->words[0]);
        if (rf_staff_operates(&profile->access.staff[i], call->words[0]) && rf_edits_parse(edits, "", word, err) < 0)
            return -1;
    }
    return require_guest(profile, call->words[0], err);
}

static int remove_guest(struct rf_call *call, rf_error **err)
{
    rf_autofree char *next =
        rf_format("its disks are kept; 'richtfest guest delete %s --with-its-disk' deletes them", call->words[0]);
    return rf_edit_run(call, make_remove, next, err);
}

const struct rf_subcommand rf_cmd_guest_remove = {
    RF_OPERATION("guest remove", "GUEST " RF_EDIT_USAGE, remove_guest),
    .summary = "remove a guest from the profile, and keep its disks",
    .help = "The guest is shut down, and its backups end.\n" RF_EDIT_HELP,
    RF_OPTIONS_OF(struct rf_edit_options, RF_EDIT_OPTIONS),
    RF_ONE_GUEST,
    RF_EDIT_ROW,
};
