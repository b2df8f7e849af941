/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest proxmox answer: the answer file for Proxmox VE's automated installer. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/age.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/proxmox/answer.h"
#include "installer/run/inputs.h"

#include <string.h>

struct options {
    const char *machine, *output;
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, machine, "machine", "FILE", "the server, as recorded by `richtfest inventory`"),
    RF_OPTION_TEXT(struct options, output, "output", "DIR",
                   "write answer.toml and root-password.age into DIR (default: the current directory)"),
    RF_OPTION_FLAG(struct options, json, "json", "print the result, or the errors, as JSON"),
    {0}};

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
static int write_files(const rf_profile *profile, struct rf_answer *answer, const struct options *options,
                       rf_error **err)
{
    rf_autofree char *answer_path = rf_format("%s/answer.toml", options->output);
    rf_autofree char *password_path = rf_format("%s/root-password.age", options->output);
    if (rf_exists(answer_path) || rf_exists(password_path))
        return rf_fail(err, RF_FAILED, "%s already exists and may belong to a server; remove it or use --output",
                       rf_exists(password_path) ? password_path : answer_path);
    rf_autosecret char *password = NULL;
    if (rf_answer_set_password(answer, &password, err) < 0)
        return -1;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autosecret char *line = rf_format("%s\n", password);
    rf_autofree char *recipients = rf_profile_recipients(profile, NULL), *armored = NULL;
    rf_autofree char *toml = rf_answer_toml(answer);
    if (rf_age_encrypt(runner, options->output, recipients, line, &armored, err) < 0 ||
        rf_write_file(password_path, armored, strlen(armored), 0600, err) < 0 ||
        rf_write_file(answer_path, toml, strlen(toml), 0600, err) < 0)
        return -1;
    rf_autojson json_t *result =
        json_pack("{s:o,s:o,s:O,s:o}", "answer", rf_json_lossy(answer_path), "password", rf_json_lossy(password_path),
                  "disks", answer->disks, "not_carried_over", rf_answer_omitted(answer, profile));
    if (options->json)
        rf_print_json(RF_STEAL(result));
    else
        print_result(result);
    return 0;
}

/* Returns the exit status. A refusal adds to `problems`, any other failure sets *err. */
static int export(const char *path, const struct options *options, rf_problems *problems, rf_error **err)
{
    rf_autoprofile rf_profile *profile = NULL;
    rf_automachine rf_machine *machine = NULL;
    rf_autoanswer struct rf_answer answer = {0};
    if (rf_read_profile(path, &profile, problems, err) < 0)
        return rf_error_code(*err);
    if (!profile)
        return RF_BAD_PROFILE;
    if (rf_machine_load(options->machine, &machine, err) < 0)
        return rf_error_code(*err);
    const enum rf_code code = rf_answer_build(profile, machine, &answer, problems);
    if (code != RF_OK)
        return code;
    return write_files(profile, &answer, options, err) < 0 ? rf_error_code(*err) : RF_OK;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {.output = "."};
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1 || !options.machine)
        return rf_say_usage(self, "expected one profile and --machine");
    rf_autoproblems rf_problems problems = {0};
    rf_error *error = NULL;
    const int code = export(words[0], &options, &problems, &error);
    if (code == RF_OK)
        return RF_OK;
    if (error)
        rf_problem_from_error(&problems, error);
    if (options.json)
        rf_print_json(json_pack("{s:o}", "errors", rf_problems_json(&problems)));
    return error ? rf_say_error(error) : rf_say_problems(&problems, code);
}

const struct rf_subcommand rf_cmd_proxmox_answer = {
    .name = "proxmox answer",
    .usage = "PROFILE --machine FILE [--output DIR] [--json]",
    .summary = "write an answer file that installs Proxmox VE from a profile",
    .options = known,
    .help = "The file covers disks, network and root's access. Guests and all other unused keys are listed.\n"
            "Exit status 1: the profile is invalid or asks for something that Proxmox VE's installer cannot do.\n"
            "Exit status 2: the machine is unsuitable, a disk holds data, or the disks cannot be selected safely.\n",
    .run = run,
};
