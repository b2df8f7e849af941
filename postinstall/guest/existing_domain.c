/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/existing_domain.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/probe_account.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/logins.h"
#include "postinstall/secrets/secret.h"

#include <string.h>

#define PROGRAM "/usr/lib/richtfest/directory-enrol"

enum { SECONDS = 300, FIND_SECONDS = 20, NO_SUCH_USER = 2, REPLY_MAX = 4096 };

char *rf_existing_login_file(const struct rf_node_guest *controller)
{
    return rf_replace(RF_DIRECTORY_LOGINS, "*", controller->asked->name);
}

json_t *rf_existing_account(const struct rf_node_guest *controller)
{
    rf_autofree char *ca = rf_directory_ca(controller->existing);
    return json_pack("{s:s,s:s,s:s,s:s}", "server", controller->fqdn, "ca", ca, "zone", controller->zone, "user",
                     controller->existing->user);
}

/* Adds "directory" to the request. Returns the program's note, which the caller frees, or NULL on failure. */
static char *call(rf_runner *runner, const struct rf_node_guest *controller, const char *password, json_t *request,
                  rf_error **err)
{
    rf_autofree char *base = rf_domain_base_dn(controller), *unit = rf_domain_unit_dn(controller);
    json_t *directory = rf_existing_account(controller);
    json_object_update_new(directory, json_pack("{s:s,s:s,s:s,s:s}", "address", controller->address, "password",
                                                password, "base_dn", base, "unit_dn", unit));
    json_object_set_new(request, "directory", directory);
    rf_autosecret char *input = rf_json_text(request);
    const struct rf_command command = {.argv = RF_ARGV(PROGRAM),
                                       .input = input,
                                       .input_size = strlen(input),
                                       .seconds = json_object_get(request, "action") ? FIND_SECONDS : SECONDS};
    rf_autoresult struct rf_result result = {0};
    if (rf_run_status(runner, &command, &result, err) < 0)
        return NULL;
    rf_autofree char *line =
        result.status ? rf_probe_last_line(result.err) : rf_probe_last_line_within(result.out, REPLY_MAX);
    if (!result.status)
        return RF_STEAL(line);
    rf_fail(err, result.status == NO_SUCH_USER ? RF_USAGE : RF_FAILED, "domain controller %s: %s", controller->fqdn,
            line);
    return NULL;
}

int rf_existing_test_login(rf_runner *runner, const struct rf_node_guest *controller, const char *password,
                           rf_error **err)
{
    rf_autojson json_t *request = json_object(), *text = json_string(password);
    if (!text || !*password)
        return rf_fail(err, RF_USAGE, "the password is empty or not UTF-8");
    rf_autofree char *note = call(runner, controller, password, request, err);
    return note ? 0 : -1;
}

static char *stored_password(const struct rf_node_guest *controller, rf_error **err)
{
    rf_autofree char *file = rf_existing_login_file(controller);
    rf_autojson json_t *account = rf_existing_account(controller);
    char *password = rf_login_password(controller->node, file, account);
    if (!password)
        rf_fail(err, RF_FAILED, "no password is stored for %s at %s; run 'richtfest directory login %s'",
                controller->existing->user, controller->fqdn, controller->asked->name);
    return password;
}

json_t *rf_existing_find(rf_runner *runner, const struct rf_node_guest *controller, const json_t *request,
                         rf_error **err)
{
    rf_autosecret char *password = stored_password(controller, err);
    rf_autojson json_t *whole = json_deep_copy(request);
    rf_autofree char *line = password ? call(runner, controller, password, whole, err) : NULL;
    json_t *user = line ? json_loads(line, 0, NULL) : NULL;
    if (line && !user)
        rf_fail(err, RF_FAILED, "domain controller %s: no valid reply", controller->fqdn);
    return user;
}

int rf_existing_enrol(struct rf_step_env *env, const struct rf_node_guest *member, const json_t *request,
                      rf_error **err)
{
    const struct rf_node_guest *controller = member->directory;
    rf_autosecret char *password = stored_password(controller, err);
    if (!password)
        return -1;
    rf_autosecret char *probe = rf_probe_account_wanted(member) ? rf_probe_account_password(member) : NULL;
    rf_autojson json_t *whole =
        json_pack("{s:s,s:s*}", "node", rf_profile_identity(member->node->profile), "probe", probe);
    json_object_update(whole, (json_t *)request);
    rf_autofree char *note = call(env->runner, controller, password, whole, err);
    if (note && *note)
        rf_step_note(env, "%s", note);
    return note ? rf_secret_keep(member, RF_SECRET_PROBE, probe, err) : -1;
}
