/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest totp show and login-limit. */
#include "base/core/memory.h"
#include "base/run/command.h"
#include "installer/cli/json_output.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/harden/login_limit.h"
#include "postinstall/harden/totp.h"

#include <string.h>

struct options {
    bool renew, json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, renew, "renew", "replace the seed first, for example after losing a phone"),
    RF_OPTION_FLAG(struct options, json, "json", "print the admin's name and otpauth URI as JSON"),
    {0}};

static int print_seed(const char *uri, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    const struct rf_command command = {
        .argv = RF_ARGV("qrencode", "--type=ansiutf8"), .input = uri, .input_size = strlen(uri), .secret = true};
    rf_autoresult struct rf_result result = {0};
    printf("%s\n", uri);
    if (!isatty(STDOUT_FILENO))
        return 0;
    if (rf_run(runner, &command, &result, err) < 0)
        return -1;
    fputs(result.out, stdout);
    explicit_bzero(result.out, result.out_size);
    return 0;
}

static int show_seed(const char *admin, const struct options *options, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_look(&node, err) < 0)
        return -1;
    bool known_admin = false;
    for (size_t i = 0; i < node.profile->node.admins_count; i++)
        known_admin |= strcmp(node.profile->node.admins[i].name, admin) == 0;
    if (!known_admin)
        return rf_fail(err, RF_USAGE, "%s is not in the profile's node.admins", admin);
    if (options->renew && rf_totp_update("", node.profile, admin, err) < 0)
        return -1;
    rf_autosecret char *uri = rf_totp_uri("", node.profile, admin, err);
    if (!uri || !options->json)
        return uri ? print_seed(uri, err) : -1;
    rf_print_json(json_pack("{s:s,s:s}", "admin", admin, "uri", uri));
    return 0;
}

static int show(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected one admin");
    return show_seed(words[0], &options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_totp_show = {
    .name = "totp show",
    .usage = "[--renew] [--json] ADMIN",
    .summary = "print an admin's TOTP seed for Cockpit, with a QR code",
    .options = known,
    .help = "Scan the code with an authenticator app. The output is secret: it yields all of the admin's codes.\n",
    .run = show,
};

/* Run by pam_exec(8). If counting fails, the password still decides. */
static int limit(const struct rf_subcommand *self, int argc, char **argv)
{
    const char *phase = getenv("PAM_TYPE"), *client = getenv("PAM_RHOST");
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    if (!phase)
        return rf_say_usage(self, "only PAM runs this command");
    if (strcmp(phase, "auth") != 0) {
        rf_login_succeeded(RF_LOGIN_LIMIT_FILE, client, time(NULL), NULL);
        return RF_OK;
    }
    return rf_login_attempt(RF_LOGIN_LIMIT_FILE, client, time(NULL), NULL) > 0 ? RF_FAILED : RF_OK;
}

const struct rf_subcommand rf_cmd_login_limit = {
    .name = "login-limit",
    .usage = "",
    .summary = "count Cockpit's login attempts per client address (run by PAM)",
    .hidden = true,
    .run = limit,
};
