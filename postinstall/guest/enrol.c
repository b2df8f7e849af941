/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Asking the directory. */
#include "postinstall/guest/enrol.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/guest/existing_domain.h"
#include "postinstall/guest/probe_account.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/description.h"
#include "postinstall/model/directories.h"
#include "postinstall/model/lan_ports.h"
#include "postinstall/model/record.h"
#include "postinstall/secrets/secret.h"

#include <string.h>

enum { SECONDS = 300, JOIN_PASSWORD_LENGTH = 64 };

#define PROGRAM "/usr/lib/richtfest/enrol"
#define PROBES_CONFIRMED "is enrolled with its own probe accounts"
#define JOIN_DATA "join data: "

static void add_account(json_t *request, const char *kind, char *name, const char *password)
{
    if (password)
        json_object_set_new(request, kind, json_pack("{s:s,s:s}", "name", name, "password", password));
    free(name);
}

json_t *rf_enrol_request(const struct rf_node_guest *guest, const json_t *secrets)
{
    json_t *request =
        json_pack("{s:s,s:s,s:s}", "member", guest->asked->name, "fqdn", guest->fqdn, "address", guest->address);
    add_account(request, "service", rf_member_service(guest), rf_json_string(secrets, RF_SECRET_SERVICE));
    add_account(request, "computer", rf_member_computer(guest), rf_json_string(secrets, RF_SECRET_JOIN));
    rf_autofree char *lan = rf_lan_registered_address(guest);
    if (lan)
        json_object_set_new(request, "lan_address", json_string(lan));
    const char *group = rf_json_string(guest->settings, "group");
    if (group)
        json_object_set_new(request, "groups", json_pack("[s]", group));
    return request;
}

/* For a caller that also creates the probe accounts. */
static json_t *request_of(const struct rf_node_guest *guest, const json_t *secrets)
{
    json_t *request = rf_enrol_request(guest, secrets);
    if (rf_probe_account_wanted(guest))
        json_object_set_new(request, "own_probe", json_true());
    return request;
}

/* Of what is asked now, and of which directory: with the passwords, as long as there are any. */
static void digest_of(const struct rf_node_guest *guest, const json_t *secrets, char ret_hex[RF_SHA256_HEX])
{
    rf_autojson json_t *request = request_of(guest, secrets);
    rf_autofree char *born = rf_guest_born(guest->directory);
    json_object_set_new(request, "directory", json_string(born ? born : ""));
    rf_autosecret char *text = rf_json_text(request);
    rf_sha256(text, strlen(text), ret_hex);
}

static json_t *record_now(const struct rf_node_guest *guest)
{
    char with[RF_SHA256_HEX] = "", without[RF_SHA256_HEX];
    rf_autojson json_t *pending = rf_secret_pending(guest);
    digest_of(guest, NULL, without);
    if (rf_json_string(pending, RF_SECRET_SERVICE))
        digest_of(guest, pending, with);
    return json_pack("{s:s,s:s}", "request", without, "secrets", with);
}

static bool same(const json_t *recorded, const json_t *now, const char *key)
{
    const char *then = rf_json_string(recorded, key), *wanted = rf_json_string(now, key);
    return then && strcmp(then, wanted) == 0;
}

static bool is_recorded(const struct rf_node_guest *guest)
{
    rf_autojson json_t *now = record_now(guest), *recorded = rf_record_load(rf_guest_record(guest, RF_REC_ENROLLED));
    bool no_secrets = !*rf_json_string(now, "secrets");
    return same(recorded, now, "request") && (no_secrets || same(recorded, now, "secrets"));
}

static enum rf_probe enrol_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    return is_recorded(arg) && !rf_probe_account_missing(arg) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

/* Not a second probe: a domain controller with older programs leaves the probe account to a later run. */
static int enrol_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    return is_recorded(arg) ? 0 : rf_fail(err, RF_FAILED, "verification failed: the enrolment is not recorded");
}

/* Opening Samba's database costs more than the changes, so one call also creates the probe accounts if it can. */
static int enrol_with_probes(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *directory,
                             json_t *request, unsigned seconds, rf_error **err)
{
    rf_autojson json_t *argv = json_pack("[s]", PROGRAM);
    rf_autosecret char *password = rf_probe_account_wanted(guest) ? rf_probe_account_password(guest) : NULL;
    if (password)
        json_object_set_new(request, "probe_password", json_string(password));
    rf_autosecret char *input = json_dumps(request, JSON_COMPACT);
    rf_autofree char *reply = rf_guest_exec_reply(env, directory, argv, input, seconds, err);
    if (!reply)
        return -1;
    return strstr(reply, PROBES_CONFIRMED) ? rf_secret_keep(guest, RF_SECRET_PROBE, password, err)
                                           : rf_probe_account_ensure(env, guest, directory, seconds, err);
}

int rf_enrol_ask(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *directory, unsigned seconds,
                 rf_error **err)
{
    if (guest->directory->existing && guest->node->profile->backup.read_only)
        return rf_fail(err, RF_FAILED, "with `backup.read_only`, the accounts in %s stay those of the original node",
                       guest->directory->zone);
    rf_autojson json_t *pending = rf_secret_pending(guest), *request = request_of(guest, pending);
    rf_autojson json_t *now = record_now(guest);
    if (guest->directory->existing && rf_existing_enrol(env, guest, request, err) < 0)
        return -1;
    if (!guest->directory->existing && enrol_with_probes(env, guest, directory, request, seconds, err) < 0)
        return rf_wrap(err, "domain controller %s", guest->directory->asked->name);
    return rf_record_save(rf_guest_record(guest, RF_REC_ENROLLED), now, err);
}

static int enrol_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autoagent rf_agent *agent = guest->directory->existing ? NULL : rf_agent_anywhere(guest->directory);
    return rf_enrol_ask(env, guest, agent, rf_guest_patience(guest, SECONDS), err);
}

const struct rf_step_ops rf_step_enrol = {"enrol", enrol_probe, enrol_apply, enrol_verify};

/* Not rf_guest_exec, which would report the reply as progress. */
char *rf_enrol_join_data(const struct rf_node_guest *guest, rf_error **err)
{
    const char *controller = guest->directory->asked->name;
    rf_autosecret char *password = rf_password(JOIN_PASSWORD_LENGTH);
    rf_autojson json_t *secrets = json_pack("{s:s}", RF_SECRET_JOIN, password), *argv = json_pack("[s]", PROGRAM);
    rf_autojson json_t *request = rf_enrol_request(guest, secrets);
    json_object_update_new(request, json_pack("{s:b,s:s}", "join_data", true, "controller", guest->directory->address));
    rf_autosecret char *input = json_dumps(request, JSON_COMPACT);
    rf_autoagent rf_agent *agent = rf_agent_anywhere(guest->directory);
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_agent_ask(agent, argv, input, rf_guest_patience(guest, SECONDS), &result, err) < 0)
        rf_wrap(err, "domain controller %s", controller);
    else if (result.status)
        rf_fail(err, RF_FAILED, "domain controller %s: %s", controller, rf_printable(result.err));
    else if (!rf_starts_with(result.out, JOIN_DATA))
        rf_fail(err, RF_FAILED, "%s has outdated programs; run 'richtfest apply --node' first", controller);
    else
        return rf_format("%.*s", (int)strcspn(result.out + strlen(JOIN_DATA), "\n"), result.out + strlen(JOIN_DATA));
    return NULL;
}
