/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/account_hook.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/revocations.h"
#include "postinstall/probe/probe.h"

enum { REFUSED = 2, NOT_FOUND = 127, SYNC_SECONDS = 60, RETRY_SECONDS = 3 };

/* Standard output may hold passwords, so only standard error is quoted. */
static void explain(const char *name, const char *hook, const struct rf_agent_result *result, rf_error **err)
{
    rf_autofree char *line = rf_probe_last_line(result->err);
    if (result->status == NOT_FOUND)
        rf_fail(err, RF_BAD_MACHINE, "%s has the programs of an earlier release; run 'richtfest apply --node'", name);
    else if (result->status == REFUSED)
        rf_fail(err, RF_USAGE, "%s", line);
    else
        rf_fail(err, RF_FAILED, "the %s hook of %s failed: %s", hook, name, *line ? line : "no valid reply");
}

/* A reinstalled node gets its list back from the restored domain controller. */
static int adopt_entries(const struct rf_node_guest *guest, const json_t *reply, rf_error **err)
{
    rf_autojson json_t *offered = json_pack("{s:O*}", guest->asked->name, json_object_get(reply, "revocations"));
    return guest->recipe->serves_directory ? rf_revocations_merge(guest->node, offered, err) : 0;
}

json_t *rf_hook_call(const struct rf_node_guest *guest, rf_agent *agent, const struct rf_hook *hook,
                     const json_t *request, unsigned seconds, rf_error **err)
{
    rf_autosecret char *input = json_dumps(request, JSON_COMPACT);
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_agent_ask(agent, hook->argv, input, rf_guest_answer_seconds(guest, seconds), &result, err) < 0)
        return NULL;
    rf_autojson json_t *reply = result.status ? NULL : json_loads(result.out, 0, NULL);
    if (json_is_object(reply))
        return RF_STEAL(reply);
    explain(guest->asked->name, hook->name, &result, err);
    return NULL;
}

json_t *rf_account_call(const struct rf_node_guest *guest, rf_agent *agent, const json_t *request, unsigned seconds,
                        rf_error **err)
{
    const struct rf_hook hook = {"account", guest->recipe->account};
    rf_autojson json_t *reply = rf_hook_call(guest, agent, &hook, request, seconds, err);
    return !reply || adopt_entries(guest, reply, err) < 0 ? NULL : RF_STEAL(reply);
}

/* The stamp is taken first, so that a rollback during the call leaves the entries pending. */
static int sync_once(const struct rf_node_guest *guest, rf_agent *agent, char **ret_deferred, rf_error **err)
{
    rf_autojson json_t *entries = rf_revocations_of(guest, err);
    if (!entries)
        return -1;
    rf_autofree char *stamp = rf_revocations_stamp(guest, entries);
    rf_autojson json_t *request = json_pack("{s:s,s:O,s:b,s:i}", "action", "sync", "revocations", entries, "handovers",
                                            true, "seconds", (int)rf_guest_answer_seconds(guest, SYNC_SECONDS));
    rf_autojson json_t *reply = rf_account_call(guest, agent, request, SYNC_SECONDS, err);
    if (!reply)
        return -1;
    *ret_deferred = rf_strdup(rf_json_string(reply, "deferred"));
    return rf_revocations_record(guest, *ret_deferred ? NULL : stamp, NULL, json_object_get(reply, "handovers"), err);
}

static int sync_within(const struct rf_node_guest *guest, rf_agent *agent, unsigned patience, char **ret_deferred,
                       rf_error **err)
{
    if (!rf_revocations_domain(guest))
        return 0;
    for (const double deadline = rf_now() + patience;; sleep(RETRY_SECONDS)) {
        rf_autoerror rf_error *why = NULL;
        if (sync_once(guest, agent, ret_deferred, &why) == 0)
            return 0;
        if (rf_error_code(why) == RF_FAILED && rf_now() < deadline)
            continue;
        rf_autofree char *text = rf_error_text(why), *line = rf_probe_last_line(text);
        rf_revocations_record(guest, NULL, line, NULL, NULL);
        return rf_fail(err, RF_FAILED, "%s", text);
    }
}

int rf_account_sync(const struct rf_node_guest *guest, rf_agent *agent, unsigned patience, rf_error **err)
{
    rf_autofree char *deferred = NULL;
    return sync_within(guest, agent, patience, &deferred, err);
}

int rf_account_sync_fully(const struct rf_node_guest *guest, rf_agent *agent, rf_error **err)
{
    rf_autofree char *deferred = NULL;
    if (sync_within(guest, agent, 0, &deferred, err) < 0)
        return -1;
    return deferred ? rf_fail(err, RF_FAILED, "%s", deferred) : 0;
}

static enum rf_probe accounts_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    return rf_revocations_pending(arg) ? RF_PROBE_TODO : RF_PROBE_DONE;
}

/* Again if the controller has contributed entries, or a command has added one meanwhile. */
static int accounts_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    const struct rf_node_guest *guest = arg;
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    if (rf_account_sync(guest, agent, rf_guest_patience(guest, SYNC_SECONDS), err) < 0)
        return -1;
    return rf_revocations_pending(guest) ? rf_account_sync_fully(guest, agent, err) : 0;
}

const struct rf_step_ops rf_step_accounts = {"accounts", accounts_probe, accounts_apply, NULL};
