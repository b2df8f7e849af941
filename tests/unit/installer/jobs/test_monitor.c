/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which alerts the monitor turns into events. */
#include "installer/jobs/monitor.h"
#include "postinstall/monitor/alerts.h"
#include "tests/unit/installer/jobs/events.h"

enum { NOW = 1800000000 };

/* One run, in which the node has the problem "pool" with `message` (or NULL), and alerts on it if `alerting`. */
static void assert_events(json_t *record, const char *message, bool alerting, time_t now, const char *expected)
{
    struct collector seen;
    rf_autoevents rf_events *events = collect(&seen);
    rf_autojson json_t *report = message ? json_pack("{s:[{s:s,s:s,s:s}]}", "problems", "key", "pool", "check",
                                                     "space/images", "message", message)
                                         : json_object();
    rf_autojson json_t *alerts = json_pack("{s:s*}", "pool", alerting ? message : NULL);
    rf_autojson json_t *due = rf_monitor_due(record, report, alerts, now);
    rf_monitor_emit(events, record, due, now);
    assert_string_equal(seen.text, expected);
}

static void each_change_is_reported_once(void **state)
{
    (void)state;
    rf_autojson json_t *record = json_pack("{s:{}}", "reported");
    const time_t later = NOW + 2 * RF_ALERT_REMINDER_SECONDS;
    assert_events(record, "low", true, NOW, "pool failed 3 low\n");
    assert_events(record, "low", true, later, "");
    assert_events(record, "full", true, later, "pool failed 3 full\n");
    assert_events(record, NULL, false, later, "pool done 0 resolved: full\n");
    assert_events(record, NULL, false, later, "");
}

static void a_problem_that_ends_within_its_delay_is_not_reported(void **state)
{
    (void)state;
    rf_autojson json_t *record = json_pack("{s:{}}", "reported");
    assert_events(record, "low", false, NOW, "");
    assert_events(record, NULL, false, NOW + 1, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_is_reported_once),
        cmocka_unit_test(a_problem_that_ends_within_its_delay_is_not_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
