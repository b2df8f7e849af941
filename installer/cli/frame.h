/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs a command: parses, checks and opens what its row declares, and prints the error. */
#pragma once

#include "base/core/problem.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/run/session.h"

/* The frame frees all of it. */
struct rf_call {
    const struct rf_subcommand *command;
    char *const *argv; /* as typed, from the last word of the name; ends with NULL */
    void *options;     /* the row's struct */
    char **words;      /* ends with NULL */
    int count;
    bool json;
    enum rf_access access;
    enum rf_output output;
    enum rf_audience audience; /* of a session; follows --json */
    struct rf_on_node node;    /* as far as `access` opens it; the command may open it, or take its lock */
    rf_error *error;           /* what `err` points to, for a `check` that fails with another function's error */

    bool failure_emitted; /* the run's "failed" event; rf_call_end sets it */

    /* Use the functions below for the rest. */
    struct rf_session session;
    struct rf_step_env env;
    rf_runner *runner;
    rf_events *notes, *stream;
    char *mistake;
};

/* Runs the command and returns its exit status. `argv[0]` is the last word of its name. */
int rf_command_run(const struct rf_subcommand *command, int argc, char **argv);

/* The effects of this command line, which need not be valid. */
unsigned rf_command_effects(const struct rf_subcommand *command, int argc, char **argv);

/* Fails the call with "richtfest COMMAND: what", the usage line and RF_USAGE. Returns -1. */
int rf_usage(struct rf_call *call, const char *format, ...) RF_PRINTF(2, 3);

/* The same with the row's complaint about its words. */
int rf_wrong_words(struct rf_call *call);

/* Makes the admin who ran sudo the owner of a file that the command has written, so that scp can fetch it. */
void rf_give_to_sudo_user(const char *path);

/* A runner. It is created on demand, because from then on a closed pipe no longer ends the process. */
rf_runner *rf_call_runner(struct rf_call *call);

/* The runner and events of the session. Until one is opened, the events go to standard error. */
struct rf_step_env *rf_call_env(struct rf_call *call);

/* Opens the call's one session for its audience, as rf_session_open does. */
struct rf_session *rf_call_session(struct rf_call *call, const char *event_file, const char *machine);

/* The same with the node's event log and the profile's report.url. */
struct rf_session *rf_call_report(struct rf_call *call, const rf_profile *profile, const char *spool);

/* Emits the session's last event, the only report of `error`. Returns the exit status. */
int rf_call_end(struct rf_call *call, const rf_error *error, const char *message);

/* Waits until the session's reports are delivered, and closes it. */
void rf_call_deliver(struct rf_call *call);

/* Prints `result` as JSON, or with `print_text`, and drops the reference. Returns -1 for NULL, a failure's result. */
int rf_call_print(const struct rf_call *call, json_t *result, void (*print_text)(const json_t *));

/* Fails with the call's error, or without one, prints the problems and returns `code`. With --json, also prints both as
 * {"errors": […]}. */
int rf_call_refuse(const struct rf_call *call, rf_problems *problems, enum rf_code code);

/* Logs a "done" event for the step "ACTION/GUEST" in the node's event log. Prints that event if `json`, and otherwise
 * `message` as a line. */
void rf_guest_result(const rf_profile *profile, const char *action, const char *guest, const char *message, bool json);

/* What the admin should do about a guest that the profile lacks. */
enum rf_guest_hint { RF_HINT_LIST, RF_HINT_ADD, RF_HINT_REPLICATION };

/* The guest of the profile with this name; NULL and *err if there is none. */
const struct rf_node_guest *rf_find_guest(const rf_node_model *model, const char *name, enum rf_guest_hint hint,
                                          rf_error **err);

/* Prints the error on standard error, for a command that goes on. Frees it, and returns its exit status. */
int rf_say_error(rf_error *err);

/* Prints the problems on standard error, one line each, and returns `code`. */
int rf_say_problems(const rf_problems *problems, enum rf_code code);

/* Reads the profile that a command was given, which the caller frees. Returns RF_OK, or the exit status of what is
 * wrong, which it has printed and kept as the call's error. `install`: the example key is wrong, too. */
int rf_command_profile(struct rf_call *call, const char *path, bool install, rf_profile **ret_profile);
