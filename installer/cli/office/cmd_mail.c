/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest mail login and test. */
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/cli/prompt.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/model/mail.h"
#include "postinstall/office/mail.h"

#include <string.h>

static int store_password(rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_on_node_open(&node, err) < 0)
        return -1;
    if (!node.profile->mail.user)
        return rf_fail(err, RF_BAD_PROFILE, "the profile has no `mail.user`; add it and apply the profile first");
    rf_autosecret char *password = rf_ask_secret("SMTP password: ");
    if (rf_mail_set_password(node.model, runner, password, err) < 0)
        return -1;
    puts("Stored. Run 'sudo richtfest apply --node' and 'sudo richtfest mail test ADDRESS', then export the node's\n"
         "identity again ('sudo richtfest state export').");
    return 0;
}

static int login(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    return store_password(&error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_mail_login = {
    .name = "mail login",
    .usage = "",
    .summary = "store the password with which the applications send mail",
    .help = "Reads it from the terminal or standard input. It applies only to the current `mail.server` host and\n"
            "`mail.user`. Cluster members share it.\n",
    .run = login,
};

struct options {
    bool json;
};

static const struct rf_option known[] = {RF_OPTION_FLAG(struct options, json, "json", "print the results as JSON"),
                                         {0}};

static int send_tests(const char *recipient, bool json, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autojson json_t *results = json_array();
    rf_autofree char *failed = NULL;
    if (rf_on_node_open(&node, err) < 0)
        return -1;
    for (size_t i = 0; i < node.model->guests_count; i++) {
        const char *name = node.model->guests[i].asked->name;
        rf_autoerror rf_error *error = NULL;
        if (!rf_guest_sends_mail(&node.model->guests[i]))
            continue;
        if (rf_mail_test(&node.model->guests[i], recipient, &error) < 0)
            rf_append(&failed, "%s%s", failed ? ", " : "", name);
        rf_autofree char *why = rf_error_text(error);
        json_array_append_new(results,
                              json_pack("{s:s,s:b,s:o}", "guest", name, "sent", !why, "error", rf_json_lossy(why)));
        if (!json)
            printf("%s: %s\n", name, why ?: "sent");
    }
    if (!json_array_size(results))
        return rf_fail(err, RF_BAD_PROFILE, "the profile has no `mail`, or no guest that sends mail");
    if (json)
        rf_print_json(json_incref(results));
    return failed ? rf_fail(err, RF_FAILED, "no message was sent by %s", failed) : 0;
}

static int test(const struct rf_subcommand *self, int argc, char **argv)
{
    const struct rf_recipe_setting address = {.type = &rf_setting_email};
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected the recipient's address");
    rf_autojson json_t *given = rf_json_lossy(words[0]), *recipient = rf_setting_read(&address, given);
    rf_autofree char *wrong = rf_setting_wrong(&address, recipient);
    if (wrong)
        return rf_say_usage(self, "%s", wrong);
    return send_tests(json_string_value(recipient), options.json, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_mail_test = {
    .name = "mail test",
    .usage = "[--json] ADDRESS",
    .summary = "send a test message from each application",
    .options = known,
    .help = "Exit status 3: the mail server did not accept the message of at least one application.\n",
    .run = test,
};
