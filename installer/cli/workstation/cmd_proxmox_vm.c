/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest proxmox vm: the command that runs a profile's node as a VM on Proxmox VE. */
#include "base/core/json.h"
#include "installer/cli/frame.h"
#include "installer/proxmox/vm.h"
#include "installer/run/inputs.h"

#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct options {
    struct rf_proxmox_host host;
};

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

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_proxmox_host *host = &options->host;
    if (!host->storage || !host->bridge)
        return rf_wrong_words(call);
    if (!has_only(host->storage, NAME_CHARACTERS) || !has_only(host->bridge, NAME_CHARACTERS) ||
        !has_only(host->iso, NAME_CHARACTERS ":/+") || !has_only(host->id, "0123456789"))
        return rf_usage(
            call, "names on Proxmox VE have only letters, digits, dots, hyphens and underscores, and IDs only digits");
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_read_profile(call->words[0], &profile, &problems, err);
    rf_autojson json_t *vm = profile ? rf_proxmox_vm(profile, host, &problems) : NULL;
    if (*err || problems.count)
        return rf_call_refuse(call, &problems, RF_BAD_PROFILE);
    if (call->json)
        rf_print_json(json_pack("{s:O}", "options", vm));
    else
        print_command(host->id, vm);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_proxmox_vm = {
    RF_COMMAND("proxmox vm", "PROFILE --storage NAME --bridge NAME [--iso VOLUME] [--id NUMBER] [--json]", run),
    .summary = "print the command that creates a profile's node as a VM on Proxmox VE",
    .help = "The host needs nested virtualization. The command has never run on Proxmox VE.\n"
            "Exit status 1: the profile is invalid, or asks for hardware that such a VM lacks.\n",
    RF_OPTIONS(RF_ONCE(host.storage, "storage", "NAME", "the host's storage for the VM's disk"),
               RF_ONCE(host.bridge, "bridge", "NAME", "the host's bridge for the uplink"),
               RF_TEXT(host.iso, "iso", "VOLUME", "the customized ISO (default: local:iso/richtfest.iso)"),
               RF_ONCE(host.id, "id", "NUMBER", "the VM's ID (default: the next free one)"),
               RF_OPTION_JSON("print the command's options, or the errors, as JSON")),
    RF_DEFAULTS(.host.iso = "local:iso/richtfest.iso"),
    .words = {1, 1, "expected one profile, --storage and --bridge"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES,
};
