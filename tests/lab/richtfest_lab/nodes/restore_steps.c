/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the installer's steps `restore` and `state` for a container, which has no disks for the other steps.
 *
 *     restore_steps PROFILE STATE-KEY MEDIUM TARGET
 */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "image/medium/region.h"
#include "installer/deploy/deploy.h"
#include "installer/engine/engine.h"
#include "raid/plan.h"

#include <string.h>
#include <unistd.h>

static int write_region(char *key, const char *medium, rf_error **err)
{
    char url[] = "http://127.0.0.1/unused.yaml";
    rf_autofree char *bytes = NULL, *path = rf_format("%s" RF_REGION_FILE, medium);
    rf_autofree char *directory = rf_format("%.*s", (int)(strrchr(path, '/') - path), path);
    if (rf_make_dirs(directory, 0755, err) < 0 ||
        rf_region_format(&(struct rf_region){.profile_url = url, .state_key = key}, &bytes, err) < 0)
        return -1;
    return rf_write_file(path, bytes, RF_REGION_SIZE, 0600, err);
}

static int install(char **argv, rf_error **err)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_automachine rf_machine *machine = NULL;
    rf_autolayout rf_layout *layout = NULL;
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (write_region(argv[2], argv[3], err) < 0 || rf_profile_load(argv[1], &profile, &problems, err) < 0 ||
        rf_machine_load("tests/machines/musterkunde-blank.json", &machine, err) < 0 ||
        (profile && rf_raid_plan(profile, machine, &layout, &problems, err) < 0))
        return -1;
    if (problems.count)
        return rf_fail_problems(err, RF_BAD_PROFILE, &problems);
    const struct rf_site_options options = {.medium = argv[3], .target = argv[4]};
    rf_autodeploy rf_deploy *deploy = rf_deploy_new(profile, machine, layout, &options);
    const struct rf_step step = {.id = (char *)"restore", .title = (char *)"Restore"};
    struct rf_step_env env = {.runner = runner, .step = &step, .events = rf_events_new(NULL)};
    rf_events_add(env.events, rf_sink_console(STDERR_FILENO));
    const bool failed = rf_step_restore.apply(&env, deploy, err) < 0 || rf_step_state.apply(&env, deploy, err) < 0;
    rf_events_free(env.events);
    return failed ? -1 : 0;
}

int main(int argc, char **argv)
{
    rf_autoerror rf_error *error = NULL;
    if (argc != 5)
        return RF_USAGE;
    install(argv, &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fprintf(stderr, "%s\n", why);
    return (int)rf_error_code(error);
}
