/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest mail login and test. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "postinstall/model/mail.h"
#include "postinstall/office/mail.h"

static int store_password(struct rf_call *call, rf_error **err)
{
    if (!call->node.profile->mail.user)
        return rf_fail(err, RF_BAD_PROFILE, "the profile has no `mail.user`; add it and apply the profile first");
    rf_autosecret char *password = rf_ask_secret("SMTP password: ");
    if (rf_mail_set_password(call->node.model, rf_call_runner(call), password, err) < 0)
        return -1;
    puts("Stored. Run 'sudo richtfest apply --node' and 'sudo richtfest mail test ADDRESS', then export the node's\n"
         "identity again ('sudo richtfest state export').");
    return 0;
}

const struct rf_subcommand rf_cmd_mail_login = {
    RF_COMMAND("mail login", "", store_password),
    .summary = "store the password with which the applications send mail",
    .help = "Reads it from the terminal or standard input. It applies only to the current `mail.server` host and\n"
            "`mail.user`. Cluster members share it.\n",
    .access = RF_ACCESS_OPEN,
    .effects = RF_CHANGES_NODE | RF_CHANGES_CLUSTER,
    .takes_secret = true,
};

static const struct rf_recipe_setting address = {.type = &rf_setting_email};

static json_t *recipient_of(const struct rf_call *call)
{
    rf_autojson json_t *given = rf_json_lossy(call->words[0]);
    return rf_setting_read(&address, given);
}

static int check_recipient(struct rf_call *call)
{
    rf_autojson json_t *recipient = recipient_of(call);
    rf_autofree char *wrong = rf_setting_wrong(&address, recipient);
    return wrong ? rf_usage(call, "%s", wrong) : 0;
}

static int send_tests(struct rf_call *call, rf_error **err)
{
    rf_autojson json_t *results = json_array(), *recipient = recipient_of(call);
    rf_autofree char *failed = NULL;
    for (size_t i = 0; i < call->node.model->guests_count; i++) {
        const char *name = call->node.model->guests[i].asked->name;
        rf_autoerror rf_error *error = NULL;
        if (!rf_guest_sends_mail(&call->node.model->guests[i]))
            continue;
        if (rf_mail_test(&call->node.model->guests[i], json_string_value(recipient), &error) < 0)
            rf_append(&failed, "%s%s", failed ? ", " : "", name);
        rf_autofree char *why = rf_error_text(error);
        json_array_append_new(results,
                              json_pack("{s:s,s:b,s:o}", "guest", name, "sent", !why, "error", rf_json_lossy(why)));
        if (!call->json)
            printf("%s: %s\n", name, why ?: "sent");
    }
    if (!json_array_size(results))
        return rf_fail(err, RF_BAD_PROFILE, "the profile has no `mail`, or no guest that sends mail");
    if (call->json)
        rf_print_json(json_incref(results));
    return failed ? rf_fail(err, RF_FAILED, "no message was sent by %s", failed) : 0;
}

const struct rf_subcommand rf_cmd_mail_test = {
    RF_COMMAND("mail test", "[--json] ADDRESS", send_tests),
    .summary = "send a test message from each application",
    .help = "Exit status 3: the mail server did not accept the message of at least one application.\n",
    RF_ONLY_JSON("print the results as JSON"),
    .words = {1, 1, "expected the recipient's address"},
    .check = check_recipient,
    .access = RF_ACCESS_OPEN,
    .effects = RF_SENDS_MESSAGES,
    .takes_secret = true,
};
