/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest monitor, and alerts list, login and test. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "installer/cli/prompt.h"
#include "installer/engine/health_problems.h"
#include "installer/engine/health_report.h"
#include "installer/jobs/monitor.h"
#include "installer/status/go_live.h"
#include "postinstall/cluster/share.h"
#include "postinstall/monitor/channel.h"
#include "postinstall/monitor/notify.h"

#include <string.h>

const struct rf_subcommand rf_cmd_monitor = {
    RF_SERVICE("monitor", rf_monitor_run),
    .summary = "send alerts and the heartbeat, and write metrics (run after each guest check)",
    .effects = RF_CHANGES_NODE | RF_SENDS_MESSAGES,
};

static int list(struct rf_call *call, rf_error **err)
{
    rf_automonitor struct rf_monitor monitor = {0};
    if (rf_monitor_open(&monitor, false, err) < 0)
        return -1;
    rf_autojson json_t *report = rf_health_report(monitor.profile, RF_REPORT_WATCHED, NULL);
    rf_health_judge(report, monitor.state);
    rf_autojson json_t *problems = rf_health_alerts(report, monitor.state, time(NULL));
    rf_autofree char *json = rf_json_text(problems);
    if (call->json || !json_object_size(problems))
        fputs(call->json ? json : "No open alerts.\n", stdout);
    for (void *at = json_object_iter(problems); at && !call->json; at = json_object_iter_next(problems, at))
        printf("%-24s %s\n", json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
    return RF_OK;
}

const struct rf_subcommand rf_cmd_alerts_list = {
    RF_COMMAND("alerts list", "[--json]", list),
    .summary = "list the node's open alerts",
    .help = "Guests appear with the result of their last periodic check; 'richtfest status' checks them now.\n",
    RF_ONLY_JSON("print the alerts as JSON"),
    .effects = RF_READS_NODE,
};

static int store_secret(struct rf_call *call, rf_error **err)
{
    const char *name = call->words[0];
    rf_automonitor struct rf_monitor monitor = {0};
    rf_autosecret char *secret = rf_ask_secret(strcmp(name, RF_ALERT_EMAIL) == 0 ? "SMTP password: " : "Webhook URL: ");
    if (rf_monitor_open(&monitor, true, err) < 0 || rf_channel_login("", monitor.profile, name, secret, err) < 0)
        return -1;
    rf_notify_result(monitor.state, name, NULL, time(NULL));
    rf_autoerror rf_error *error = NULL;
    const int shared = rf_alert_secret_publish("", rf_call_runner(call), name, secret, &error);
    rf_autofree char *why = rf_error_text(error);
    if (why)
        fprintf(stderr, "richtfest: warning: the other members did not get the secret; repeat this later: %s\n", why);
    printf("stored%s; check it with 'sudo richtfest alerts test'\n", shared > 0 ? " for the cluster" : "");
    return rf_notify_save("", monitor.state, err);
}

const struct rf_subcommand rf_cmd_alerts_login = {
    RF_COMMAND("alerts login", "CHANNEL", store_secret),
    .summary = "store the SMTP password or a webhook's URL",
    .help = "CHANNEL is `email` or the name of one of `monitoring.webhooks`. The secret is read from the terminal or\n"
            "from standard input, and only root can read it afterwards. Cluster members share it.\n",
    .words = {1, 1, "expected only the channel's name; the secret is read from standard input"},
    .access = RF_ACCESS_NODE,
    .effects = RF_CHANGES_NODE | RF_CHANGES_CLUSTER,
    .takes_secret = true,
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

static int test(struct rf_call *call, rf_error **err)
{
    json_t *results = call->json ? json_array() : NULL;
    const int outcome = send_tests(results, err);
    if (results)
        rf_print_json(results);
    return outcome;
}

const struct rf_subcommand rf_cmd_alerts_test = {
    RF_COMMAND("alerts test", "[--json]", test),
    .summary = "send a test message to every alert channel, and call the heartbeat URL",
    .help = "Exit status 3: at least one channel failed.\n",
    RF_ONLY_JSON("print each channel's result as JSON"),
    .effects = RF_SENDS_MESSAGES,
};
