/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs commands on another host with the user's OpenSSH client and configuration. Unlike rf_runner, it keeps ssh in the
 * terminal's process group, so that ssh can ask for a password, and it streams input and output of any size.
 */
#pragma once

#include "base/core/error.h"

#define RF_SSH_LOST 255 /* ssh's exit status if the connection failed */

struct rf_ssh {
    const char *host;
    char **options; /* for each setting, ssh uses the first value */
    size_t options_count;
    bool sudo;  /* run commands through `sudo -n` */
    int status; /* exit status of the last command */
};

/* At most one of `feed` and `line` may be set. */
struct rf_ssh_command {
    const char *script;                              /* for sh on the host; holds no secrets */
    int (*feed)(void *data, int fd, rf_error **err); /* writes standard input */
    bool (*line)(void *data, const char *line);      /* gets each complete line; false ends the command successfully */
    void *data;
    char **ret_output; /* receives standard output, unless NULL; the caller frees it */
};

/* Appends `flag value` to ssh's arguments. Does nothing if `value` is NULL. */
void rf_ssh_option(struct rf_ssh *ssh, const char *flag, const char *value);

/* Appends `-o name=path`, quoted for ssh_config(5). */
void rf_ssh_path_option(struct rf_ssh *ssh, const char *name, const char *path);

/* Accepts only the keys listed for `alias` in `known_hosts`, and disables connection sharing. */
void rf_ssh_pin(struct rf_ssh *ssh, const char *alias, const char *known_hosts);

/* The command line that runs `remote`. The caller frees the array; its words are borrowed. */
const char **rf_ssh_argv(const struct rf_ssh *ssh, const char *remote);

/* Blocks until the command ends. A non-zero status is an error with the command's standard error as its text: with
 * Richtfest's exit code if Richtfest reported it, else RF_FAILED. SIGPIPE must be ignored. */
int rf_ssh_run(struct rf_ssh *ssh, const struct rf_ssh_command *command, rf_error **err);

/* rf_ssh_run without input. `ret_output` may be NULL. */
int rf_ssh_script(struct rf_ssh *ssh, const char *script, char **ret_output, rf_error **err);

/* Closes the shared connection; `ssh` cannot run commands afterwards. */
void rf_ssh_disconnect(struct rf_ssh *ssh);

/* `text` as one word for a POSIX shell. The caller frees it. */
char *rf_shell_quote(const char *text);

void rf_ssh_clear(struct rf_ssh *ssh);
#define rf_autossh RF_CLEANUP(rf_ssh_clear)
