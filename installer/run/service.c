// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/run/service.h"

#include "base/core/ident.h"
#include "base/run/argv.h"
#include "installer/run/actor.h"

#include <errno.h>

int rf_service_exec(const json_t *actor, const char *const *words, rf_error **err)
{
    rf_autofree char *id = rf_password(12), *who = json_dumps(actor, JSON_COMPACT);
    rf_autofree char *unit = rf_format("--unit=" RF_ACTOR_SERVICE "%s", id),
                     *user = rf_format("--setenv=SUDO_USER=%s", rf_json_field(actor, "admin")),
                     *passed = rf_format("--setenv=" RF_ACTOR_VARIABLE "=%s", who);
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV("systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--expand-environment=no",
                                "--description=Richtfest command", unit, user, passed, "--setenv=HOME=/root", "--",
                                "/usr/bin/richtfest"));
    rf_argv_list(&argv, words);
    rf_argv_add(&argv, NULL);
    execv("/usr/bin/systemd-run", (char *const *)argv.words);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot run systemd-run");
}
