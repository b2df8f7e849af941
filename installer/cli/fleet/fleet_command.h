/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the commands of the group `fleet` share. */
#pragma once

#include "installer/cli/frame.h"
#include "installer/fleet/task.h"

struct rf_fleet_options {
    struct rf_argv only, except, keys, not_keys;
    const char *user, *ssh_config, *identity, *timeout, *wait, *parallel, *read_timeout, *change_timeout;
    const char *month, *language, *customer, *fingerprint, *limit;
    bool json, html, yes, reboot, acknowledge, replace_secrets, again;
};

#define RF_FLEET_TEXT(...) RF_OPTION_TEXT(struct rf_fleet_options, __VA_ARGS__)
#define RF_FLEET_FLAG(...) RF_OPTION_FLAG(struct rf_fleet_options, __VA_ARGS__)
#define RF_FLEET_SSH_OPTIONS                                                                                           \
    RF_FLEET_TEXT(ssh_config, "ssh-config", "FILE", "use this SSH configuration instead of ~/.ssh/config"),            \
        RF_FLEET_TEXT(timeout, "timeout", "SECONDS", "wait this long for a node to answer (default: 15)")
#define RF_FLEET_LIST(...) RF_OPTION_LIST(struct rf_fleet_options, __VA_ARGS__)
#define RF_FLEET_LOGIN_OPTIONS                                                                                         \
    RF_FLEET_TEXT(user, "user", "NAME", "log in as this admin"),                                                       \
        RF_FLEET_TEXT(identity, "identity", "FILE", "log in and sign with this SSH key"), RF_FLEET_SSH_OPTIONS
#define RF_FLEET_OPTIONS                                                                                               \
    RF_FLEET_LIST(only, "only", "GLOB", "select nodes by id, file name or subdirectory; may be repeated"),             \
        RF_FLEET_LIST(except, "except", "GLOB", "leave these nodes out; may be repeated"), RF_FLEET_LOGIN_OPTIONS,     \
        RF_FLEET_TEXT(read_timeout, "read-timeout", "SECONDS",                                                         \
                      "limit reading a plan, profile or log (default: 40 times --timeout)"),                           \
        RF_FLEET_TEXT(parallel, "parallel", "N", "contact N nodes at a time (default: 32)"),                           \
        RF_FLEET_FLAG(json, "json", "print the result as a JSON array")
#define RF_FLEET_CHANGE_OPTIONS                                                                                        \
    RF_FLEET_OPTIONS, RF_FLEET_FLAG(yes, "yes", "do not ask for confirmation"),                                        \
        RF_FLEET_TEXT(wait, "wait", "SECONDS", "give a node this long to return and to recover (default: 900)"),       \
        RF_FLEET_TEXT(change_timeout, "change-timeout", "SECONDS",                                                     \
                      "stop waiting for a node's command, which continues (default: 86400)")

/* Starts as zeroes. */
struct rf_fleet_command {
    struct rf_fleet_options options;
    char **arguments;      /* after the directory, up to NULL */
    bool thorough;         /* set it before opening: as in struct rf_fleet */
    const char *untouched; /* what the text calls that result, or NULL */
    struct rf_fleet fleet;
    struct rf_fleet_batch batch;
};

/* For a row that takes only the directory, with its options. */
#define RF_FLEET_COMMAND(...)                                                                                          \
    RF_OPTIONS_OF(struct rf_fleet_options, __VA_ARGS__), .words = {1, 1, "expected a directory of profiles"}

/* Checks the call's options, and reads the directory that its first word names. */
int rf_fleet_command_open(struct rf_fleet_command *command, struct rf_call *call, rf_error **err);

/* Asks all nodes for their status and opens the batch. Later calls share these connections. */
int rf_fleet_command_ask(struct rf_fleet_command *command, rf_error **err);

/* Runs an action that changes the nodes on all of them at once. */
int rf_fleet_command_change_all(struct rf_fleet_command *command, const char *action, rf_error **err);

/* Names the nodes that --only and --except have left out, on standard error. */
void rf_fleet_say_left_out(const struct rf_fleet *fleet);

/* Prints each task's result, or with --json an array whose entries also get `details`[node] (optional). Returns the exit
 * status. */
int rf_fleet_command_end(const struct rf_fleet_command *command, const json_t *details);

/* Whether the user answers yes. Without a terminal, it says that `option` is needed. */
bool rf_fleet_confirm(const char *question, const char *option);

/* A number from 1 to a million, or `fallback` for NULL. 0 if the text is something else. */
unsigned rf_fleet_number(const char *text, unsigned fallback);

/* Also after a failure to open it. */
void rf_fleet_command_close(struct rf_fleet_command *command);
#define rf_autofleetcommand RF_CLEANUP(rf_fleet_command_close)
