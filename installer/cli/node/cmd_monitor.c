/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest monitor, and alerts list, login and test. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/report_queue.h"
#include "installer/cli/prompt.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/health_problems.h"
#include "installer/engine/health_report.h"
#include "installer/engine/on_node.h"
#include "installer/run/node_lock.h"
#include "installer/run/session.h"
#include "installer/status/go_live.h"
#include "postinstall/cluster/share.h"
#include "postinstall/harden/access.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/channel.h"
#include "postinstall/monitor/exporter.h"
#include "postinstall/monitor/metrics.h"
#include "postinstall/monitor/notify.h"

#include <string.h>

#define SPOOL RF_STATE_DIR "/report-monitor.spool"

/* The profile is read leniently: alerts matter most when something is wrong. */
struct monitor {
    rf_profile *profile;
    json_t *state;
    struct rf_lock lock;
};

static void monitor_close(struct monitor *monitor)
{
    rf_profile_free(monitor->profile);
    json_decref(monitor->state);
    rf_lock_release(&monitor->lock);
}

static void announce_wait(void *data, const char *holder)
{
    (void)data;
    fprintf(stderr, "richtfest: waiting for %s\n", holder);
}

static int monitor_open(struct monitor *monitor, bool writes, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0};
    if (rf_node_profile(&monitor->profile, &ignored, err) < 0 || rf_make_dirs(RF_RUN_DIR, 0700, err) < 0)
        return -1;
    if (writes && rf_lock_take(RF_RUN_DIR "/monitor.lock", "richtfest monitor", announce_wait, NULL, &monitor->lock,
                               NULL, err) < 0)
        return -1;
    monitor->state = rf_notify_load("");
    return 0;
}

static void emit_events(const struct monitor *monitor, const json_t *report, const json_t *alerts, time_t now)
{
    json_t *record = json_object_get(monitor->state, "reported");
    rf_autojson json_t *own = rf_health_events(report, alerts, record), *due = rf_alerts_due(record, own, now, false);
    if (!json_array_size(due) && !rf_report_spool_count(SPOOL, NULL))
        return;
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_JSON, RF_STATE_EVENTS, monitor->profile->node.id);
    rf_session_report(&session, NULL, monitor->profile->report.url, SPOOL);
    for (size_t i = 0; i < json_array_size(due); i++) {
        const json_t *alert = json_array_get(due, i);
        const bool over = strcmp(rf_json_string(alert, "state"), "resolved") == 0;
        rf_autofree char *message = rf_format("%s%s", over ? "resolved: " : "", rf_json_string(alert, "message"));
        rf_emit(session.events, &(struct rf_event){.step = rf_json_string(alert, "key"),
                                                   .title = "Monitoring",
                                                   .state = over ? RF_DONE : RF_STATE_FAILED,
                                                   .message = message,
                                                   .seconds = -1,
                                                   .code = over ? RF_OK : RF_FAILED});
    }
    if (json_array_size(due))
        rf_session_end(&session, NULL, "changes in the node's health were reported");
    rf_alerts_sent(record, due, now);
}

static int write_metrics(const json_t *report, const json_t *problems, rf_error **err)
{
    if (!rf_exists(RF_METRICS_DIR))
        return 0;
    rf_autofree char *text = rf_metrics_text(report, problems);
    return rf_write_file(RF_METRICS_DIR "/richtfest.prom", text, strlen(text), 0644, err);
}

/* Closes public SSH soon after the VPN's first use, rather than at the next weekly run. */
static int finish_vpn_only(const rf_profile *profile, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (!rf_access_deferred("", profile) || rf_node_lock_try(RF_RUN_DIR, "richtfest monitor", &node.lock, NULL) <= 0 ||
        rf_on_node_open(&node, NULL) < 0)
        return 0;
    rf_autorunner rf_runner *runner = rf_runner_real();
    struct rf_step_env env = {.runner = runner};
    return rf_step_access.probe(&env, node.model, NULL) == RF_PROBE_TODO ? rf_step_access.apply(&env, node.model, err)
                                                                         : 0;
}

static int check_and_notify(rf_error **err)
{
    RF_CLEANUP(monitor_close) struct monitor monitor = {0};
    if (monitor_open(&monitor, true, err) < 0)
        return -1;
    rf_autojson json_t *report = rf_health_report(monitor.profile, RF_REPORT_WATCHED, NULL);
    rf_notify_heartbeat(monitor.profile, monitor.state, NULL); /* only now: a check that hangs must stop it */
    rf_notify_heartbeat_status(json_object_get(report, "alerts"), monitor.profile, monitor.state);
    rf_health_judge(report, monitor.state);
    rf_autojson json_t *problems = rf_health_alerts(report, monitor.state, time(NULL));
    rf_notify("", monitor.profile, monitor.state, problems, time(NULL));
    emit_events(&monitor, report, problems, time(NULL));
    if (rf_notify_save("", monitor.state, err) < 0 || write_metrics(report, problems, err) < 0)
        return -1;
    return finish_vpn_only(monitor.profile, err);
}

static int run_monitor(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    return check_and_notify(&error) < 0 ? rf_say_error(error) : RF_OK;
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
    RF_CLEANUP(monitor_close) struct monitor monitor = {0};
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    if (monitor_open(&monitor, false, &error) < 0)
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
    RF_CLEANUP(monitor_close) struct monitor monitor = {0};
    if (rf_node_check(err) < 0)
        return -1;
    rf_autosecret char *secret = rf_ask_secret(strcmp(name, RF_ALERT_EMAIL) == 0 ? "SMTP password: " : "Webhook URL: ");
    if (monitor_open(&monitor, true, err) < 0 || rf_channel_login("", monitor.profile, name, secret, err) < 0)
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

static void print_result(const char *name, const rf_error *error, char **failed)
{
    rf_autofree char *why = rf_error_text(error);
    printf("%s: %s\n", name, why ? why : "sent");
    if (why)
        rf_append(failed, "%s%s", *failed ? ", " : "", name);
}

static int send_tests(rf_error **err)
{
    RF_CLEANUP(monitor_close) struct monitor monitor = {0};
    if (monitor_open(&monitor, true, err) < 0)
        return -1;
    if (!rf_channel_name(monitor.profile, 0) && !monitor.profile->monitoring.heartbeat)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the profile has no alert channel; add `monitoring.email` or `monitoring.webhooks`");
    rf_autofree char *failed = NULL;
    const char *name;
    for (size_t i = 0; (name = rf_channel_name(monitor.profile, i)); i++) {
        rf_autoerror rf_error *error = NULL;
        rf_notify_test("", monitor.profile, monitor.state, name, time(NULL), &error);
        print_result(name, error, &failed);
    }
    rf_autoerror rf_error *heartbeat = NULL;
    rf_notify_heartbeat(monitor.profile, monitor.state, &heartbeat);
    if (monitor.profile->monitoring.heartbeat)
        print_result("heartbeat", heartbeat, &failed);
    if (rf_notify_save("", monitor.state, err) < 0)
        return -1;
    if (!failed && rf_channel_name(monitor.profile, 0))
        rf_go_live_done(RF_GO_LIVE_ALERT_TEST);
    return failed ? rf_fail(err, RF_FAILED, "the test message did not reach %s", failed) : 0;
}

static int test(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    return send_tests(&error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_alerts_test = {
    .name = "alerts test",
    .usage = "",
    .summary = "send a test message to every alert channel, and call the heartbeat URL",
    .help = "Exit status 3: at least one channel failed.\n",
    .run = test,
};
