/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/probe_account.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/configure.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/model/revocations.h"
#include "postinstall/probe/probe.h"
#include "postinstall/secrets/secret.h"

#define PROGRAM "/usr/lib/richtfest/enrol-probe"

enum { PASSWORD_LENGTH = 32 };

bool rf_probe_account_wanted(const struct rf_node_guest *guest)
{
    return guest->directory && guest->recipe->own_probe_account && guest->directory->recipe->own_probe_account;
}

bool rf_probe_account_missing(const struct rf_node_guest *guest)
{
    rf_autojson json_t *kept = rf_secret_kept(guest);
    return rf_probe_account_wanted(guest) && !rf_json_string(kept, RF_SECRET_PROBE);
}

char *rf_probe_account_password(const struct rf_node_guest *guest)
{
    rf_autojson json_t *kept = rf_secret_kept(guest), *pending = rf_secret_pending(guest);
    const bool rotate = rf_rotation_time(guest->node) && rf_json_string(pending, RF_SECRET_SERVICE);
    return (rotate ? NULL : rf_strdup(rf_json_string(kept, RF_SECRET_PROBE))) ?: rf_password(PASSWORD_LENGTH);
}

static enum rf_probe early_probe(struct rf_step_env *env, const void *guest, rf_error **err)
{
    return rf_probe_account_missing(guest) ? RF_PROBE_TODO : rf_step_secret.probe(env, guest, err);
}

static int early_apply(struct rf_step_env *env, const void *guest, rf_error **err)
{
    rf_autosecret char *password = rf_probe_account_password(guest);
    if (rf_step_secret.apply(env, guest, err) < 0)
        return -1;
    return rf_probe_account_missing(guest) ? rf_secret_keep(guest, RF_SECRET_PROBE, password, err) : 0;
}

const struct rf_step_ops rf_step_secret_early = {"secret", early_probe, early_apply, NULL};

/* 1 if the domain controller has the program, or gets it from its own job in this run. */
static int has_program(const struct rf_node_guest *guest, rf_agent *directory, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *argv = json_pack("[s,s,s]", "/usr/bin/test", "-x", PROGRAM);
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_guest_is_local(guest->directory) && rf_configure_owed(guest->directory))
        return 1;
    return rf_agent_exec(directory, argv, NULL, seconds, &result, err) < 0 ? -1 : result.status == 0;
}

int rf_probe_account_ensure(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *directory,
                            unsigned seconds, rf_error **err)
{
    if (!rf_probe_account_wanted(guest))
        return rf_secret_keep(guest, RF_SECRET_PROBE, NULL, err);
    const int able = has_program(guest, directory, seconds, err);
    if (able == 0)
        rf_step_note(env, "%s uses the shared probe account until %s has this release's programs", guest->asked->name,
                     guest->directory->asked->name);
    if (able <= 0)
        return able < 0 ? -1 : rf_secret_keep(guest, RF_SECRET_PROBE, NULL, err);
    rf_autojson json_t *argv = json_pack("[s]", PROGRAM);
    rf_autosecret char *password = rf_probe_account_password(guest);
    rf_autojson json_t *request = json_pack("{s:s,s:s,s:[s*]}", "member", guest->asked->name, "password", password,
                                            "groups", rf_json_string(guest->settings, "group"));
    rf_autosecret char *input = json_dumps(request, JSON_COMPACT);
    if (rf_guest_exec(env, directory, argv, input, seconds, err) < 0)
        return -1;
    return rf_secret_keep(guest, RF_SECRET_PROBE, password, err);
}
