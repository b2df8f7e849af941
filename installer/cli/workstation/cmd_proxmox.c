/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest proxmox answer: the answer file for Proxmox VE's automated installer. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/age.h"
#include "installer/cli/frame.h"
#include "installer/proxmox/answer.h"
#include "installer/run/inputs.h"

#include <string.h>

struct options {
    const char *machine, *output;
};

static void print_result(const json_t *result)
{
    const json_t *disks = json_object_get(result, "disks"), *omitted = json_object_get(result, "not_carried_over");
    printf("Wrote %s. The installer of Proxmox VE will wipe these disks without asking:\n",
           rf_json_string(result, "answer"));
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        rf_autofree char *size = rf_size_text((uint64_t)rf_json_integer(disk, "size", 0));
        printf("  %s, serial number %s, %s\n", rf_json_string(disk, "name"), rf_json_string(disk, "serial"), size);
    }
    printf("The root password is in %s, encrypted to the admins' SSH keys.\nProfile keys that are not carried over:\n",
           rf_json_string(result, "password"));
    for (size_t i = 0; i < json_array_size(omitted); i++)
        printf("  %s\n", json_string_value(json_array_get(omitted, i)));
}

/* The password is written first, so that no answer file exists without it. */
static int write_files(struct rf_call *call, const rf_profile *profile, struct rf_answer *answer, rf_error **err)
{
    const struct options *options = call->options;
    rf_autofree char *answer_path = rf_format("%s/answer.toml", options->output);
    rf_autofree char *password_path = rf_format("%s/root-password.age", options->output);
    if (rf_exists(answer_path) || rf_exists(password_path))
        return rf_fail(err, RF_FAILED, "%s already exists and may belong to a server; remove it or use --output",
                       rf_exists(password_path) ? password_path : answer_path);
    rf_autosecret char *password = NULL;
    if (rf_answer_set_password(answer, &password, err) < 0)
        return -1;
    rf_autosecret char *line = rf_format("%s\n", password);
    rf_autofree char *recipients = rf_profile_recipients(profile, NULL), *armored = NULL;
    rf_autofree char *toml = rf_answer_toml(answer);
    if (rf_age_encrypt(rf_call_runner(call), options->output, recipients, line, &armored, err) < 0 ||
        rf_write_file(password_path, armored, strlen(armored), 0600, err) < 0 ||
        rf_write_file(answer_path, toml, strlen(toml), 0600, err) < 0)
        return -1;
    json_t *result =
        json_pack("{s:o,s:o,s:O,s:o}", "answer", rf_json_lossy(answer_path), "password", rf_json_lossy(password_path),
                  "disks", answer->disks, "not_carried_over", rf_answer_omitted(answer, profile));
    return rf_call_print(call, result, print_result);
}

static int run(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_automachine rf_machine *machine = NULL;
    rf_autoanswer struct rf_answer answer = {0};
    if (!options->machine)
        return rf_wrong_words(call);
    if (rf_read_profile(call->words[0], &profile, &problems, err) < 0 || !profile ||
        rf_machine_load(options->machine, &machine, err) < 0)
        return rf_call_refuse(call, &problems, RF_BAD_PROFILE);
    const enum rf_code code = rf_answer_build(profile, machine, &answer, &problems);
    return code != RF_OK || write_files(call, profile, &answer, err) < 0 ? rf_call_refuse(call, &problems, code) : 0;
}

const struct rf_subcommand rf_cmd_proxmox_answer = {
    RF_COMMAND("proxmox answer", "PROFILE --machine FILE [--output DIR] [--json]", run),
    .summary = "write an answer file that installs Proxmox VE from a profile",
    .help = "The file covers disks, network and root's access. Guests and all other unused keys are listed.\n"
            "Exit status 1: the profile is invalid or asks for something that Proxmox VE's installer cannot do.\n"
            "Exit status 2: the machine is unsuitable, a disk holds data, or the disks cannot be selected safely.\n",
    RF_OPTIONS(RF_TEXT(machine, "machine", "FILE", "the server, as recorded by `richtfest inventory`"),
               RF_TEXT(output, "output", "DIR",
                       "write answer.toml and root-password.age into DIR (default: the current directory)"),
               RF_OPTION_JSON("print the result, or the errors, as JSON")),
    RF_DEFAULTS(.output = "."),
    .words = {1, 1, "expected one profile and --machine"},
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES,
};
