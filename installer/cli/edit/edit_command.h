/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the commands that edit a profile share: they show the diff and the plan, ask, and apply. */
#pragma once

#include "installer/cli/frame.h"
#include "profiles/edit.h"

/* The first member of such a command's options. */
struct rf_edit_options {
    const char *file, *replaces;
    bool print, dry_run, yes, accept_risks;
    bool stores_only; /* the dry run is for a command that applies nothing, and so resets no change by hand */
};

/* Adds the command's edits. `profile` is as much as can be understood of the present one. */
typedef int rf_edit_maker(struct rf_call *call, const rf_profile *profile, struct rf_edits *edits, rf_error **err);

/* The `check` of such a command. */
int rf_edit_check(struct rf_call *call);

/* Runs such a command. `done` is printed after a change has succeeded, or is NULL. */
int rf_edit_run(struct rf_call *call, rf_edit_maker *make, const char *done, rf_error **err);

/* Parses KEY=VALUE words, which end with NULL. `KEY=@FILE` takes a file's text, and `-` reads a JSON array of further
 * words from standard input. */
int rf_edit_words(struct rf_edits *edits, const char *prefix, char *const *words, rf_error **err);

#define RF_EDIT_USAGE "[--file PROFILE] [--print | --dry-run | --yes [--accept-risks]] [--json]"

#define RF_EDIT_VALUES_HELP                                                                                            \
    "KEY=VALUE sets a value, and KEY= removes it. KEY+=VALUE and KEY-=VALUE add and remove a list's entry.\n"          \
    "A VALUE that begins with [, { or a quotation mark is YAML, and @FILE stands for that file's text.\n"              \
    "The word - reads a JSON array of such words from standard input.\n"

#define RF_EDIT_HELP                                                                                                   \
    "It keeps the profile's comments, shows the diff and the plan, and asks before it applies them.\n"                 \
    "Exit status 1: the result would be invalid. Exit status 2: refused or cancelled, and nothing changed.\n"

#define RF_EDIT_ONLY_LOOKS .query = true, .effects = RF_READS_NODE | RF_USES_FILES /* as `profile show` */

/* clang-format off */
#define RF_EDIT_OPTIONS \
    RF_OPTION_TEXT(struct rf_edit_options, file, "file", "PROFILE", "edit this file instead, and apply nothing"), \
    RF_OPTION_TEXT(struct rf_edit_options, replaces, "replaces", "SHA256", \
                   "refuse unless the profile still has this checksum"), \
    RF_OPTION_FLAG(struct rf_edit_options, print, "print", "only print the new text", RF_EDIT_ONLY_LOOKS), \
    RF_OPTION_FLAG(struct rf_edit_options, dry_run, "dry-run", "only show the diff and plan", RF_EDIT_ONLY_LOOKS), \
    RF_OPTION_FLAG(struct rf_edit_options, yes, "yes", "do not ask, but refuse a plan with a warning"), \
    RF_OPTION_FLAG(struct rf_edit_options, accept_risks, "accept-risks", "with --yes, go on in spite of warnings"), \
    RF_OPTION_JSON("print the plan as JSON and change nothing, or with --yes print the events")
/* clang-format on */

#define RF_EDIT_ROW                                                                                                    \
    .check = rf_edit_check, .outlives_session = true,                                                                  \
    .effects = RF_USES_FILES | RF_REVEALS_SECRETS | RF_GIVES_ROOT | RF_CHANGES_NODE | RF_CHANGES_POWER |               \
               RF_CHANGES_GUEST | RF_CHANGES_USERS | RF_CHANGES_CLUSTER
