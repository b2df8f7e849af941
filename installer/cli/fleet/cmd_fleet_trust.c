/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet trust. */
#include "base/core/memory.h"
#include "installer/cli/fleet/fleet_command.h"
#include "installer/fleet/trust.h"
#include "profiles/schema/sshkey.h"

#include <string.h>

static const struct rf_option known[] = {
    RF_FLEET_TEXT(fingerprint, "fingerprint", "SHA256:…", "record the key without asking if it has this fingerprint"),
    RF_FLEET_SSH_OPTIONS,
    {0}};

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
    return rf_fleet_trust(&command->fleet, node, key, err);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autofleetcommand struct rf_fleet_command command = {0};
    rf_error *error = NULL;
    int code = rf_fleet_command_open(&command, self, argc, argv, "a node's id");
    for (size_t i = 0; code == RF_OK && i < command.fleet.count; i++)
        if (strcmp(command.fleet.nodes[i].id, command.argument) == 0)
            return (code = trust(&command, &command.fleet.nodes[i], &error)) < 0 ? rf_say_error(error) : code;
    return code
               ?: rf_say_usage(self, "no valid profile in %s has the node %s", command.fleet.directory,
                               command.argument);
}

const struct rf_subcommand rf_cmd_fleet_trust = {
    .name = "fleet trust",
    .usage = "DIR NODE [--fingerprint SHA256:…] [OPTION…]",
    .summary = "record a node's SSH host key in DIR/known_hosts",
    .options = known,
    .help = "Exit status 2: the key was not confirmed.\n",
    .run = run,
};
