/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest fleet serve, work, lock: the node's side. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/fleet/job.h"
#include "installer/fleet/serve.h"
#include "installer/run/audit.h"
#include "postinstall/host/admins.h"

static int serve(struct rf_call *call, rf_error **err)
{
    return rf_fleet_serve(call->node.profile, getenv("SUDO_USER") ?: "root", err) < 0 ? -1 : 0;
}

static int work(struct rf_call *call, rf_error **err)
{
    return rf_fleet_job_work(call->words[0], err);
}

static int lock(struct rf_call *call, rf_error **err)
{
    struct rf_step_env env = {.runner = rf_call_runner(call)};
    if (rf_admin_suspend(&env, call->node.model, call->words[0], err) < 0)
        return -1;
    rf_autofree char *message = rf_format("locked the account %s until it has left the profile", call->words[0]);
    rf_audit_record(NULL, "admin-lock", message);
    puts(message);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_fleet_serve = {
    RF_HIDDEN_COMMAND("fleet serve", "", serve),
    .summary = "accept a signed request on standard input (run by the workstation)",
    .access = RF_ACCESS_PROFILE,
    .effects = RF_GIVES_ROOT | RF_CHANGES_NODE,
};

const struct rf_subcommand rf_cmd_fleet_work = {
    RF_COMMAND("fleet work", "ID", work),       .summary = "execute an accepted request (run by a service)",
    .words = {1, 1, "expected a request's id"}, .access = RF_ACCESS_NODE,
    .effects = RF_GIVES_ROOT | RF_CHANGES_NODE, .hidden = true,
};

const struct rf_subcommand rf_cmd_fleet_lock = {
    RF_HIDDEN_COMMAND("fleet lock", "ADMIN", lock),
    .summary = "lock an account whose removal has failed (run by a request)",
    .words = {1, 1, "expected an admin's name"},
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_NODE,
};
