/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest proxmox vm: the command that runs a profile's node as a VM on Proxmox VE. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/proxmox/vm.h"
#include "installer/run/inputs.h"

#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct options {
    struct rf_proxmox_host host;
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_ONCE(struct options, host.storage, "storage", "NAME", "the host's storage for the VM's disk"),
    RF_OPTION_ONCE(struct options, host.bridge, "bridge", "NAME", "the host's bridge for the uplink"),
    RF_OPTION_TEXT(struct options, host.iso, "iso", "VOLUME", "the customized ISO (default: local:iso/richtfest.iso)"),
    RF_OPTION_ONCE(struct options, host.id, "id", "NUMBER", "the VM's ID (default: the next free one)"),
    RF_OPTION_FLAG(struct options, json, "json", "print the command's options, or the errors, as JSON"),
    {0}};

static bool has_only(const char *text, const char *characters)
{
    return !text || !text[strspn(text, characters)];
}

/* No value has a single quote. */
static void print_command(const char *id, json_t *options)
{
    const char *name;
    json_t *value;
    printf("qm create %s", id ?: "\"$(pvesh get /cluster/nextid)\"");
    json_object_foreach(options, name, value)
    {
        printf(" \\\n  --%s '%s'", name, json_string_value(value));
    }
    printf("\n");
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {.host.iso = "local:iso/richtfest.iso"};
    const struct rf_proxmox_host *host = &options.host;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1 || !host->storage || !host->bridge)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one profile, --storage and --bridge");
    if (!has_only(host->storage, NAME_CHARACTERS) || !has_only(host->bridge, NAME_CHARACTERS) ||
        !has_only(host->iso, NAME_CHARACTERS ":/+") || !has_only(host->id, "0123456789"))
        return rf_say_usage(
            self, "names on Proxmox VE have only letters, digits, dots, hyphens and underscores, and IDs only digits");
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_error *error = NULL;
    if (rf_read_profile(words[0], &profile, &problems, &error) < 0)
        rf_problem_from_error(&problems, error);
    rf_autojson json_t *vm = profile ? rf_proxmox_vm(profile, host, &problems) : NULL;
    if (options.json)
        rf_print_json(problems.count ? json_pack("{s:o}", "errors", rf_problems_json(&problems))
                                     : json_pack("{s:O}", "options", vm));
    if (problems.count)
        return error ? rf_say_error(error) : rf_say_problems(&problems, RF_BAD_PROFILE);
    if (!options.json)
        print_command(host->id, vm);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_proxmox_vm = {
    .name = "proxmox vm",
    .usage = "PROFILE --storage NAME --bridge NAME [--iso VOLUME] [--id NUMBER] [--json]",
    .summary = "print the command that creates a profile's node as a VM on Proxmox VE",
    .options = known,
    .help = "The host needs nested virtualization. The command has never run on Proxmox VE.\n"
            "Exit status 1: the profile is invalid, or asks for hardware that such a VM lacks.\n",
    .run = run,
};
