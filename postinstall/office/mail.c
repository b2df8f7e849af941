/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/mail.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/description.h"
#include "postinstall/model/mail.h"
#include "postinstall/office/login.h"
#include "postinstall/probe/probe.h"

#include <string.h>

enum { PASSWORD_MAX = 1024, REASON_MAX = 1000, TEST_SECONDS = 90, NOT_FOUND = 127 };

int rf_mail_set_password(const rf_node_model *model, rf_runner *runner, const char *password, rf_error **err)
{
    rf_autojson json_t *account = rf_mail_account(model->profile);
    bool valid = *password && strlen(password) <= PASSWORD_MAX;
    for (const char *at = password; *at; at++)
        valid &= *at >= ' ' && *at <= '~';
    if (!valid)
        return rf_fail(err, RF_USAGE,
                       "the password must have 1 to %d printable ASCII characters, because not every "
                       "application can log in with others",
                       PASSWORD_MAX);
    return rf_login_set(model, runner, RF_MAIL_LOGIN, account, password, err);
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
    rf_autofree char *line = rf_probe_last_line_within(*result.err ? result.err : result.out, REASON_MAX);
    return result.status ? rf_fail(err, RF_FAILED, "%s", line) : 0;
}
