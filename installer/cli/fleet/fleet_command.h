/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the commands of the group `fleet` share. */
#pragma once

#include "installer/cli/subcommand.h"
#include "installer/fleet/task.h"

struct rf_fleet_options {
    const char *only, *user, *ssh_config, *identity, *timeout, *wait;
    const char *key, *month, *language, *fingerprint, *limit;
    bool json, html, yes, reboot;
};

#define RF_FLEET_TEXT(...) RF_OPTION_TEXT(struct rf_fleet_options, __VA_ARGS__)
#define RF_FLEET_FLAG(...) RF_OPTION_FLAG(struct rf_fleet_options, __VA_ARGS__)
#define RF_FLEET_SSH_OPTIONS                                                                                           \
    RF_FLEET_TEXT(ssh_config, "ssh-config", "FILE", "use this SSH configuration instead of ~/.ssh/config"),            \
        RF_FLEET_TEXT(timeout, "timeout", "SECONDS", "wait this long for a node to answer (default: 15)")
#define RF_FLEET_OPTIONS                                                                                               \
    RF_FLEET_TEXT(only, "only", "GLOB", "select nodes by their id or their profile's file name"),                      \
        RF_FLEET_TEXT(user, "user", "NAME", "log in as this admin"),                                                   \
        RF_FLEET_TEXT(identity, "identity", "FILE", "sign with this SSH key instead of the agent's or the default"),   \
        RF_FLEET_SSH_OPTIONS, RF_FLEET_FLAG(json, "json", "print the result as a JSON array")

/* Starts as zeroes. */
struct rf_fleet_command {
    struct rf_fleet_options options;
    const char *argument; /* after the directory */
    struct rf_fleet fleet;
    struct rf_fleet_batch batch;
};

/* Reads the options and the directory. `argument` names a required second word, or is NULL. Returns the exit status of
 * a failure, which it has printed, or RF_OK. */
int rf_fleet_command_open(struct rf_fleet_command *command, const struct rf_subcommand *self, int argc, char **argv,
                          const char *argument);

/* Asks all nodes for their status and opens the batch. */
void rf_fleet_command_ask(struct rf_fleet_command *command);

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
