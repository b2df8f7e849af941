/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet serve, work, lock: the node's side. */
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/fleet/job.h"
#include "installer/fleet/serve.h"
#include "installer/run/audit.h"
#include "postinstall/host/admins.h"

static int serve(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autoprofile rf_profile *profile = NULL;
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    if (rf_node_profile(&profile, &ignored, &error) < 0 ||
        rf_fleet_serve(profile, getenv("SUDO_USER") ?: "root", &error) < 0)
        return rf_say_error(error);
    return RF_OK;
}

static int work(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected a request's id");
    return rf_node_check(&error) < 0 || rf_fleet_job_work(words[0], &error) < 0 ? rf_say_error(error) : RF_OK;
}

static int lock(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected an admin's name");
    if (rf_on_node_open(&node, &error) < 0 || rf_admin_suspend(&env, node.model, words[0], &error) < 0)
        return rf_say_error(error);
    rf_autofree char *message = rf_format("locked the account %s until it has left the profile", words[0]);
    rf_audit_record(NULL, "admin-lock", message);
    puts(message);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_fleet_serve = {
    .name = "fleet serve",
    .usage = "",
    .summary = "accept a signed request on standard input (run by the workstation)",
    .hidden = true,
    .run = serve,
};

const struct rf_subcommand rf_cmd_fleet_work = {
    .name = "fleet work",
    .usage = "ID",
    .summary = "execute an accepted request (run by a service)",
    .hidden = true,
    .run = work,
};

const struct rf_subcommand rf_cmd_fleet_lock = {
    .name = "fleet lock",
    .usage = "ADMIN",
    .summary = "lock an account whose removal has failed (run by a request)",
    .hidden = true,
    .run = lock,
};
