// SPDX-License-Identifier: GPL-3.0-or-later
/* richtfest staff password. */
#include "base/core/ident.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "postinstall/cluster/staff_passwords.h"
#include "postinstall/harden/totp.h"
#include "postinstall/host/staff.h"

enum { PASSWORD_LENGTH = 20 };

/* Returns a warning for each member that has not taken it. */
static json_t *send_to_members(rf_runner *runner)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", NULL);
    rf_autojson json_t *answers = cluster ? rf_staff_exchange(cluster, runner, NULL) : NULL;
    json_t *warnings = json_array(), *answer;
    const char *id;
    json_object_foreach(answers, id, answer)
    {
        if (!rf_rpc_result(answers, id))
            json_array_append_new(warnings, json_sprintf("%s keeps the previous password until it synchronizes (%s)",
                                                         id, rf_json_field(answer, "error")));
    }
    return warnings;
}

static void print_text(const json_t *result)
{
    const json_t *warnings = json_object_get(result, "warnings");
    printf("password of %s: %s\n", rf_json_field(result, "name"), rf_json_field(result, "password"));
    if (rf_json_string(result, "totp"))
        printf("one-time codes on this node: %s\n", rf_json_field(result, "totp"));
    for (size_t i = 0; i < json_array_size(warnings); i++)
        fprintf(stderr, "warning: %s\n", json_string_value(json_array_get(warnings, i)));
}

static int run(struct rf_call *call, rf_error **err)
{
    const rf_profile *profile = call->node.profile;
    const char *name = call->words[0];
    rf_runner *runner = rf_call_runner(call);
    if (!rf_profile_staff(profile, name))
        return rf_fail(err, RF_BAD_MACHINE, "'%s' is not in the profile's `access.staff`", name);
    rf_autosecret char *password = rf_password(PASSWORD_LENGTH), *hash = rf_password_hash(password, err);
    rf_autosecret char *uri = hash && profile->access.cockpit_totp ? rf_totp_uri("", profile, name, err) : NULL;
    rf_autojson json_t *result = json_pack("{s:s,s:s,s:s*}", "name", name, "password", password, "totp", uri);
    if (!hash || (profile->access.cockpit_totp && (!uri || rf_add_qr_code(runner, result, uri, err) < 0)) ||
        rf_staff_set_password(runner, "", name, hash, err) < 0)
        return -1;
    json_t *warnings = send_to_members(runner);
    json_object_set_new(result, "warnings", warnings);
    rf_call_print(call, json_incref(result), print_text);
    return json_array_size(warnings) ? RF_FAILED : RF_OK;
}

const struct rf_subcommand rf_cmd_staff_password = {
    RF_COMMAND("staff password", "NAME [--json]", run),
    .summary = "give a staff account a new password, and print it once",
    .help = "Ends the account's sessions. In a cluster, all members get the same password.\n"
            "Exit status 3 with a password: a member did not answer, and keeps the previous one until it returns.\n",
    RF_ONLY_JSON("print the password and the TOTP seed as JSON"),
    .words = {1, 1, "expected one account of `access.staff`"},
    .access = RF_ACCESS_PROFILE,
    .effects = RF_CHANGES_NODE | RF_REVEALS_SECRETS,
};
