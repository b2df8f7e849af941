/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/mail.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/description.h"
#include "postinstall/model/mail.h"
#include "postinstall/probe/probe.h"

#include <string.h>

enum { PASSWORD_MAX = 1024, LOGIN_SECONDS = 300, TEST_SECONDS = 90, NOT_FOUND = 127 };

static int store_and_share(const rf_cluster *cluster, rf_runner *runner, const json_t *login, rf_error **err)
{
    if (cluster->leader != cluster->self)
        return rf_fail(err, RF_FAILED, "this node is no longer the leader; try again");
    return rf_mail_login_store(cluster->root, login, err) < 0 ? -1 : rf_cluster_share(cluster, runner, err);
}

int rf_verb_mail_login(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    return store_and_share(request->cluster, request->runner, request->args, err);
}

int rf_mail_set_password(const rf_node_model *model, rf_runner *runner, const char *password, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    rf_autojson json_t *login = rf_mail_login(model->profile, password);
    bool valid = *password && strlen(password) <= PASSWORD_MAX;
    for (const char *at = password; *at; at++)
        valid &= *at >= ' ' && *at <= '~';
    if (!valid)
        return rf_fail(err, RF_USAGE,
                       "the password must have 1 to %d printable ASCII characters, because not every "
                       "application can log in with others",
                       PASSWORD_MAX);
    if (!cluster || !cluster->leader)
        return rf_mail_login_store(model->root, login, err);
    if (cluster->leader == cluster->self)
        return store_and_share(cluster, runner, login, err);
    return rf_rpc(cluster, runner, cluster->leader, &(struct rf_rpc_call){"mail-login", login, LOGIN_SECONDS}, NULL,
                  err);
}

/* The guest compares the settings with its own, so that a test of outdated ones does not pass for success. */
int rf_mail_test(const struct rf_node_guest *guest, const char *recipient, rf_error **err)
{
    if (rf_mail_awaits_login(guest))
        return rf_fail(err, RF_FAILED, "no password is stored for this server and user; run 'richtfest mail login'");
    rf_autojson json_t *description = rf_description(guest);
    rf_autojson json_t *request =
        json_pack("{s:s,s:O,s:O?}", "to", recipient, "mail", json_object_get(description, "mail"), "secrets",
                  json_object_get(description, RF_CREDENTIALS));
    rf_autosecret char *input = json_dumps(request, JSON_COMPACT);
    rf_autoagent rf_agent *agent = rf_agent_anywhere(guest);
    rf_autoagentresult struct rf_agent_result result = {0};
    if (rf_agent_ask(agent, guest->recipe->mail, input, rf_guest_answer_seconds(guest, TEST_SECONDS), &result, err) < 0)
        return -1;
    if (rf_guest_is_local(guest))
        rf_condition_check(guest, agent, true, time(NULL));
    if (result.status == NOT_FOUND)
        return rf_fail(err, RF_FAILED,
                       "the guest has the programs of an earlier release; run 'richtfest apply --node'");
    rf_autofree char *line = rf_probe_last_line(*result.err ? result.err : result.out);
    return result.status ? rf_fail(err, RF_FAILED, "%s", line) : 0;
}
