/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the `user` commands share. */
#pragma once

#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"

struct rf_user_options {
    const char *directory, *given, *surname, *mail, *groups, *add_groups, *remove_groups, *ou, *expires, *clear, *to;
    bool json, dry_run, skip_invalid, print, service;
};

#define RF_USER_USAGE "[--directory GUEST] [--json]"
#define RF_USER_PENDING                                                                                                \
    "Exit status 3: a guest or node was not reached; the change is applied there as soon as possible.\n"

#define RF_USER_OPTIONS                                                                                                \
    RF_OPTION_TEXT(struct rf_user_options, directory, "directory", "GUEST",                                            \
                   "the domain controller, if there are several"),                                                     \
        RF_OPTION_FLAG(struct rf_user_options, json, "json", "print the result as JSON")

/* Does that, opens the node without its lock, and returns the domain controller. */
const struct rf_node_guest *rf_user_open(const struct rf_user_options *options, struct rf_on_node *ret_node,
                                         rf_error **err);

/* Runs the hooks of all guests, and adds the places that still lack a revocation to `result` as "pending". Prints them
 * on standard error, and returns how many there are. */
size_t rf_user_enforce(const rf_node_model *model, json_t *result);

struct rf_user_outcome {
    const char *kind, *done; /* "User", "disabled" */
    bool revokes;            /* so the command fails if a guest is missed */
};

/* Brings a change to all guests, audits it, and prints `result`. Returns the exit status. */
int rf_user_finish(const rf_node_model *model, json_t *result, const struct rf_user_outcome *outcome, bool json);

/* "a, b", which the caller frees. */
char *rf_user_joined(const json_t *names);

/* The width for printf, which pads to bytes, that fills `columns` characters. */
int rf_user_width(const char *text, int columns);

/* Prints one line, which may quote a guest or a file, to `stream`. */
void rf_user_print(FILE *stream, const char *format, ...) RF_PRINTF(2, 3);

/* Prints the result's "password", if it has one, and where it must be changed. */
void rf_user_print_password(const json_t *result);

/* Prints the result's "manual" as a numbered list. */
void rf_user_print_steps(const json_t *result);
