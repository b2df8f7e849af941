/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest monitor, and alerts list, login and test. */
#include "base/core/memory.h"
#include "installer/cli/json_output.h"
#include "installer/cli/prompt.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/health_problems.h"
#include "installer/engine/health_report.h"
#include "installer/engine/on_node.h"
#include "installer/jobs/monitor.h"
#include "installer/status/go_live.h"
#include "postinstall/cluster/share.h"
#include "postinstall/monitor/channel.h"
#include "postinstall/monitor/notify.h"

#include <string.h>

static int run_monitor(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    return rf_monitor_run(&error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_monitor = {
    .name = "monitor",
    .usage = "",
    .summary = "send alerts and the heartbeat, and write metrics (run after each guest check)",
    .hidden = true,
    .run = run_monitor,
};

struct list_options {
    bool json;
};

static const struct rf_option list_known[] = {
    RF_OPTION_FLAG(struct list_options, json, "json", "print the alerts as JSON"),
    {0}};

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    struct list_options options = {0};
    rf_automonitor struct rf_monitor monitor = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (rf_monitor_open(&monitor, false, &error) < 0)
        return rf_say_error(error);
    rf_autojson json_t *report = rf_health_report(monitor.profile, RF_REPORT_WATCHED, NULL);
    rf_health_judge(report, monitor.state);
    rf_autojson json_t *problems = rf_health_alerts(report, monitor.state, time(NULL));
    rf_autofree char *json = rf_json_text(problems);
    if (options.json || !json_object_size(problems))
        fputs(options.json ? json : "No open alerts.\n", stdout);
    for (void *at = json_object_iter(problems); at && !options.json; at = json_object_iter_next(problems, at))
        printf("%-24s %s\n", json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
    return RF_OK;
}

const struct rf_subcommand rf_cmd_alerts_list = {
    .name = "alerts list",
    .usage = "[--json]",
    .summary = "list the node's open alerts",
    .options = list_known,
    .help = "Guests appear with the result of their last periodic check; 'richtfest status' checks them now.\n",
    .run = list,
};

static int store_secret(const char *name, rf_error **err)
{
    rf_automonitor struct rf_monitor monitor = {0};
    if (rf_node_check(err) < 0)
        return -1;
    rf_autosecret char *secret = rf_ask_secret(strcmp(name, RF_ALERT_EMAIL) == 0 ? "SMTP password: " : "Webhook URL: ");
    if (rf_monitor_open(&monitor, true, err) < 0 || rf_channel_login("", monitor.profile, name, secret, err) < 0)
        return -1;
    rf_notify_result(monitor.state, name, NULL, time(NULL));
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoerror rf_error *error = NULL;
    const int shared = rf_alert_secret_publish("", runner, name, secret, &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fprintf(stderr, "richtfest: warning: the other members did not get the secret; repeat this later: %s\n", why);
    printf("stored%s; check it with 'sudo richtfest alerts test'\n", shared > 0 ? " for the cluster" : "");
    return rf_notify_save("", monitor.state, err);
}

static int login(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1)
        return rf_say_usage(self, "expected only the channel's name; the secret is read from standard input");
    return store_secret(words[0], &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_alerts_login = {
    .name = "alerts login",
    .usage = "CHANNEL",
    .summary = "store the SMTP password or a webhook's URL",
    .help = "CHANNEL is `email` or the name of one of `monitoring.webhooks`. The secret is read from the terminal or\n"
            "from standard input, and only root can read it afterwards. Cluster members share it.\n",
    .run = login,
};

static void print_result(const char *name, const rf_error *error, json_t *results, char **failed)
{
    rf_autofree char *why = rf_error_text(error);
    if (results)
        json_array_append_new(results,
                              json_pack("{s:s,s:b,s:o}", "channel", name, "sent", !why, "error", rf_json_lossy(why)));
    else
        printf("%s: %s\n", name, why ? why : "sent");
    if (why)
        rf_append(failed, "%s%s", *failed ? ", " : "", name);
}

static int send_tests(json_t *results, rf_error **err)
{
    rf_automonitor struct rf_monitor monitor = {0};
    if (rf_monitor_open(&monitor, true, err) < 0)
        return -1;
    if (!rf_channel_name(monitor.profile, 0) && !monitor.profile->monitoring.heartbeat)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the profile has no alert channel; add `monitoring.email` or `monitoring.webhooks`");
    rf_autofree char *failed = NULL;
    const char *name;
    for (size_t i = 0; (name = rf_channel_name(monitor.profile, i)); i++) {
        rf_autoerror rf_error *error = NULL;
        rf_notify_test("", monitor.profile, monitor.state, name, time(NULL), &error);
        print_result(name, error, results, &failed);
    }
    rf_autoerror rf_error *heartbeat = NULL;
    rf_notify_heartbeat(monitor.profile, monitor.state, &heartbeat);
    if (monitor.profile->monitoring.heartbeat)
        print_result("heartbeat", heartbeat, results, &failed);
    if (rf_notify_save("", monitor.state, err) < 0)
        return -1;
    if (!failed && rf_channel_name(monitor.profile, 0))
        rf_go_live_done(RF_GO_LIVE_ALERT_TEST);
    return failed ? rf_fail(err, RF_FAILED, "the test message did not reach %s", failed) : 0;
}

static int test(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    struct list_options options = {0};
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    json_t *results = options.json ? json_array() : NULL;
    const int outcome = send_tests(results, &error);
    if (results)
        rf_print_json(results);
    return outcome < 0 ? rf_say_error(error) : RF_OK;
}

static const struct rf_option test_known[] = {
    RF_OPTION_FLAG(struct list_options, json, "json", "print each channel's result as JSON"),
    {0}};

const struct rf_subcommand rf_cmd_alerts_test = {
    .name = "alerts test",
    .usage = "[--json]",
    .options = test_known,
    .summary = "send a test message to every alert channel, and call the heartbeat URL",
    .help = "Exit status 3: at least one channel failed.\n",
    .run = test,
};
