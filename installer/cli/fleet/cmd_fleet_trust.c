/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet trust, ssh. */
#include "installer/cli/fleet/fleet_command.h"
#include "installer/fleet/call.h"
#include "installer/fleet/trust.h"
#include "profiles/values/sshkey.h"

#include <errno.h>
#include <string.h>

/* Returns the exit status, or -1. */
static int trust(const struct rf_fleet_command *command, const struct rf_fleet_node *node, rf_error **err)
{
    const char *expected = command->options.fingerprint;
    if (node->problem)
        return rf_fail(err, RF_BAD_PROFILE, "%s", node->problem);
    rf_autofree char *key = rf_fleet_host_key(&command->fleet, node, err);
    rf_autofree char *fingerprint = key ? rf_ssh_key_fingerprint(key) : NULL;
    if (!fingerprint)
        return key ? rf_fail(err, RF_FAILED, "%s has a host key of an unknown type", node->id) : -1;
    printf("%s (%s) has the host key %s\n", node->id, node->host, fingerprint);
    if (expected && strcmp(expected, fingerprint) != 0)
        return rf_fail(err, RF_BAD_MACHINE, "that is not the expected key; nothing was recorded");
    if (!expected && !rf_fleet_confirm("Is that the key that the installation printed?", "--fingerprint"))
        return RF_BAD_MACHINE;
    return rf_fleet_trust(command->fleet.directory, node->id, key, err);
}

static int unknown_node(struct rf_call *call, const struct rf_fleet *fleet, const char *id)
{
    return rf_usage(call, "no valid profile in %s has the node %s", fleet->directory, id);
}

static bool is_wanted(const struct rf_fleet_command *command, const struct rf_fleet_node *node)
{
    for (char **id = command->arguments; *id; id++)
        if (strcmp(*id, node->id) == 0 || json_object_get(node->aliases, *id))
            return true;
    return !*command->arguments && !node->unlisted && !rf_fleet_is_trusted(command->fleet.directory, node->id);
}

static int run(struct rf_call *call, rf_error **err)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    if (rf_fleet_command_open(&command, call, err) < 0)
        return -1;
    if (command.options.fingerprint && (!command.arguments[0] || command.arguments[1]))
        return rf_usage(call, "--fingerprint is for one node");
    for (char **id = command.arguments; *id; id++)
        if (!rf_fleet_find(&command.fleet, *id))
            return unknown_node(call, &command.fleet, *id);
    int code = RF_OK;
    for (size_t i = 0; i < command.fleet.count; i++) {
        rf_error *failure = NULL;
        const int own =
            is_wanted(&command, &command.fleet.nodes[i]) ? trust(&command, &command.fleet.nodes[i], &failure) : RF_OK;
        code = own < 0 ? rf_say_error(failure) : own ?: code;
    }
    if (code == RF_OK && !*command.arguments)
        puts("Every node has a host key in known_hosts.");
    return code;
}

/* Returns only on a failure. */
static int execute_ssh(const struct rf_fleet *fleet, const struct rf_fleet_node *node, char **remote, rf_error **err)
{
    rf_autossh struct rf_ssh ssh = {0};
    rf_autoargv struct rf_argv argv = {0};
    const bool terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO); /* for sudo's prompt */
    rf_fleet_ssh(fleet, node, &ssh);
    rf_argv_list(&argv, RF_ARGV("ssh", "-a", "-x", terminal ? "-t" : "-T", "-oBatchMode=no"));
    for (size_t i = 0; i < ssh.options_count; i++)
        rf_argv_add(&argv, ssh.options[i]);
    rf_argv_list(&argv, RF_ARGV("--", ssh.host));
    rf_argv_list(&argv, (const char *const *)remote);
    rf_argv_add(&argv, NULL);
    execvp("ssh", (char *const *)argv.words);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot start ssh (install openssh-client)");
}

static int log_in(struct rf_call *call, rf_error **err)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    if (rf_fleet_command_open(&command, call, err) < 0)
        return -1;
    const struct rf_fleet_node *node = rf_fleet_find(&command.fleet, *command.arguments);
    if (!node)
        return unknown_node(call, &command.fleet, *command.arguments);
    if (node->problem)
        return rf_fail(err, RF_BAD_PROFILE, "%s", node->problem);
    return execute_ssh(&command.fleet, node, command.arguments + 1, err);
}

const struct rf_subcommand rf_cmd_fleet_ssh = {
    RF_COMMAND("fleet ssh", "DIR NODE [OPTION…] [-- COMMAND…]", log_in),
    .summary = "log in to a node, with the host key from DIR/known_hosts",
    .help = "The exit status is that of ssh.\n",
    RF_OPTIONS_OF(struct rf_fleet_options, RF_FLEET_LOGIN_OPTIONS),
    .words = {2, RF_MANY, "expected a directory of profiles and a node's id"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_GIVES_ROOT,
};

const struct rf_subcommand rf_cmd_fleet_trust = {
    RF_COMMAND("fleet trust", "DIR [NODE…] [--fingerprint FINGERPRINT] [OPTION…]", run),
    .summary = "record the nodes' SSH host keys in DIR/known_hosts",
    .help = "Without NODE, it asks about each node that has no key there.\nExit status 2: a key was not confirmed.\n",
    RF_OPTIONS_OF(struct rf_fleet_options,
                  RF_FLEET_TEXT(fingerprint, "fingerprint", "FINGERPRINT",
                                "record the key without asking if it has this fingerprint"),
                  RF_FLEET_SSH_OPTIONS),
    .words = {1, RF_MANY, "expected a directory of profiles"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES,
};
