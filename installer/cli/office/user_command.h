/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the `user` commands share. */
#pragma once

#include "installer/cli/frame.h"

struct rf_user_options {
    const char *directory, *given, *surname, *mail, *groups, *add_groups, *remove_groups, *ou, *expires, *clear, *to;
    bool dry_run, skip_invalid, print, service, cancel_handover;
};

#define RF_USER_USAGE "[--directory GUEST] [--json]"
#define RF_USER_PENDING                                                                                                \
    "Exit status 3: a guest or node was not reached; the change is applied there as soon as possible.\n"
#define RF_USER_DRIVES                                                                                                 \
    "Leaving a group closes the drives whose settings or ACLs name it, until the next login. Home stays open."

#define RF_USER_OPTIONS                                                                                                \
    RF_OPTION_TEXT(struct rf_user_options, directory, "directory", "GUEST",                                            \
                   "the domain controller, if there are several"),                                                     \
        RF_OPTION_JSON("print the result as JSON")

/* For a row, with its options. A change must reach all guests, even if it ends the admin's own connection. */
#define RF_USER_COMMAND(...)                                                                                           \
    RF_OPTIONS_OF(struct rf_user_options, __VA_ARGS__), .access = RF_ACCESS_OPEN, .outlives_session = true

/* The domain controller that the call's options choose. They begin with a struct rf_user_options. */
const struct rf_node_guest *rf_user_controller(const struct rf_call *call, rf_error **err);

/* Runs the hooks of all guests, and adds the places that still lack a revocation to `result` as "pending". Prints them
 * on standard error, and returns how many there are. Guests that have not handed over the files of `leaver`, a GUID or
 * NULL, are not counted; they are in "pending" and in "handovers". */
size_t rf_user_enforce(struct rf_call *call, json_t *result, const char *leaver);

/* After a user has left a group: adds RF_USER_DRIVES to `result` as "drives", if the domain has a file server. */
void rf_user_explain_drives(const struct rf_node_guest *controller, json_t *result);

struct rf_user_outcome {
    const char *kind, *done; /* "User", "disabled" */
    bool revokes;            /* so the command fails if a guest is missed */
    const char *leaver;      /* the GUID of a user whose unfinished handover fails it too, or NULL */
};

/* Brings a change to all guests, audits it, and prints `result`. Returns the exit status. */
int rf_user_finish(struct rf_call *call, json_t *result, const struct rf_user_outcome *outcome);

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
