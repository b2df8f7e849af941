/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/monitor.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/report_queue.h"
#include "installer/engine/health_problems.h"
#include "installer/engine/health_report.h"
#include "installer/engine/on_node.h"
#include "installer/run/node_lock.h"
#include "installer/run/session.h"
#include "postinstall/harden/access.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/exporter.h"
#include "postinstall/monitor/metrics.h"
#include "postinstall/monitor/notify.h"

#include <string.h>

#define SPOOL RF_STATE_DIR "/report-monitor.spool"

void rf_monitor_close(struct rf_monitor *monitor)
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

int rf_monitor_open(struct rf_monitor *monitor, bool writes, rf_error **err)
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

json_t *rf_monitor_due(json_t *state, const json_t *report, const json_t *alerts, time_t now)
{
    json_t *record = json_object_get(state, "reported");
    rf_autojson json_t *own = rf_health_events(report, alerts, record);
    return rf_alerts_due(record, own, now, false);
}

void rf_monitor_emit(rf_events *events, json_t *state, const json_t *due, time_t now)
{
    for (size_t i = 0; i < json_array_size(due); i++) {
        const json_t *alert = json_array_get(due, i);
        const bool over = rf_json_is(alert, "state", "resolved");
        rf_autofree char *message = rf_format("%s%s", over ? "resolved: " : "", rf_json_string(alert, "message"));
        rf_emit(events, &(struct rf_event){.step = rf_json_string(alert, "key"),
                                           .title = "Monitoring",
                                           .state = over ? RF_DONE : RF_STATE_FAILED,
                                           .message = message,
                                           .seconds = -1,
                                           .code = over ? RF_OK : RF_FAILED});
    }
    rf_alerts_sent(json_object_get(state, "reported"), due, now);
}

static void emit_events(const struct rf_monitor *monitor, const json_t *report, const json_t *alerts, time_t now)
{
    rf_autojson json_t *due = rf_monitor_due(monitor->state, report, alerts, now);
    if (!json_array_size(due) && !rf_report_spool_count(SPOOL, NULL))
        return;
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_JSON, RF_STATE_EVENTS, monitor->profile->node.id);
    rf_session_report(&session, NULL, monitor->profile->report.url, SPOOL);
    rf_monitor_emit(session.events, monitor->state, due, now);
    if (json_array_size(due))
        rf_session_end(&session, NULL, "changes in the node's health were reported");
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

int rf_monitor_run(rf_error **err)
{
    rf_automonitor struct rf_monitor monitor = {0};
    if (rf_monitor_open(&monitor, true, err) < 0)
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
