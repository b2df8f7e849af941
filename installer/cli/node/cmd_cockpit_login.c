/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest totp show and login-limit. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "postinstall/harden/login_limit.h"
#include "postinstall/harden/totp.h"

#include <string.h>

struct options {
    bool renew;
};

static int show_seed(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *admin = call->words[0];
    bool known_admin = false;
    for (size_t i = 0; rf_totp_account(call->node.profile, i); i++)
        known_admin |= strcmp(rf_totp_account(call->node.profile, i), admin) == 0;
    if (!known_admin)
        return rf_fail(err, RF_USAGE, "%s is not in the profile's node.admins or access.staff", admin);
    if (options->renew && rf_totp_update("", call->node.profile, admin, err) < 0)
        return -1;
    rf_autosecret char *uri = rf_totp_uri("", call->node.profile, admin, err);
    if (!uri)
        return -1;
    if (call->json)
        rf_print_json(json_pack("{s:s,s:s}", "admin", admin, "uri", uri));
    else
        puts(uri);
    return call->json || !isatty(STDOUT_FILENO) ? 0 : rf_print_qr_code(rf_call_runner(call), uri, err);
}

const struct rf_subcommand rf_cmd_totp_show = {
    RF_COMMAND("totp show", "[--renew] [--json] ADMIN", show_seed),
    .summary = "print the TOTP seed of an admin or a staff account, with a QR code",
    .help = "Scan the code with an authenticator app. The output is secret: it yields all of the admin's codes.\n",
    RF_OPTIONS(
        RF_FLAG(renew, "renew", "replace the seed first, for example after losing a phone", .effects = RF_CHANGES_NODE),
        RF_OPTION_JSON("print the admin's name and otpauth URI as JSON")),
    .words = {1, 1, "expected one admin"},
    .access = RF_ACCESS_LOOK,
    .effects = RF_REVEALS_SECRETS,
};

/* Run by pam_exec(8). If counting fails, the password still decides. */
static int limit(struct rf_call *call, rf_error **err)
{
    (void)err;
    const char *phase = getenv("PAM_TYPE"), *client = getenv("PAM_RHOST");
    if (!phase)
        return rf_usage(call, "only PAM runs this command");
    if (strcmp(phase, "auth") != 0) {
        rf_login_succeeded(RF_LOGIN_LIMIT_FILE, client, time(NULL), NULL);
        return RF_OK;
    }
    return rf_login_attempt(RF_LOGIN_LIMIT_FILE, client, time(NULL), NULL) > 0 ? RF_FAILED : RF_OK;
}

const struct rf_subcommand rf_cmd_login_limit = {
    RF_HIDDEN_COMMAND("login-limit", "", limit),
    .summary = "count Cockpit's login attempts per client address (run by PAM)",
    .effects = RF_CHANGES_NODE,
};
