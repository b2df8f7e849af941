/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From a health report to alerts and metrics. */
#include "installer/engine/health_report.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/metrics.h"
#include "tests/unit/unit.h"

#define ARRAYS "'arrays':[{'name':'system','state':'clean'},{'name':'data','state':'clean'}]"

static const char troubled[] =
    "{'time':1000000," ARRAYS ",'disks':[{'member':2,'well':false,'why':'not found'}],"
    "'smart':[{'name':'sda','identity':'S\\\\1','passed':true,'warning':'unreadable sectors: 3'}],"
    "'space':{'system':{'size':1000,'free':500},'images':{'size':1000,'free':99}},"
    "'guests':[{'name':'crm','healthy':false,'outage':'crm is unhealthy: off','hostname':'crm.example',"
    "'expires':1795228200,'certificate_warning':'expired'}],"
    "'backup':{'jobs':[{'id':'backup/crm','overdue':true,'failure':{'message':'full'},'success':{'time':5}}]},"
    "'updates':{'automatic':true,'pending':['libc6'],'reboot_required':['the kernel'],'reboot_since':1}}";

static json_t *parse(const char *text)
{
    rf_autofree char *json = rf_replace(text, "'", "\"");
    return json_loads(json, 0, NULL);
}

static void assert_keys(json_t *problems, const char *expected)
{
    rf_autofree char *keys = rf_strdup("");
    for (void *at = json_object_iter(problems); at; at = json_object_iter_next(problems, at))
        rf_append(&keys, "%s ", json_object_iter_key(at));
    assert_string_equal(keys, expected);
}

static void every_kind_of_problem_has_a_key_and_a_metric(void **state)
{
    (void)state;
    rf_autojson json_t *report = parse(troubled), *problems = rf_health_problems(report, NULL);
    assert_keys(problems, "disk/2 smart/S\\1 watch/crm watch/crm/certificate backup/crm backup/crm/overdue "
                          "space/images update/held update/reboot ");
    rf_autofree char *metrics = rf_metrics_text(report, problems);
    static const char *const lines[] = {"problems 9",
                                        "smart_passed{disk=\"S\\\\1\"} 1",
                                        "disk_healthy{member=\"2\"} 0",
                                        "certificate_expiry_timestamp_seconds{hostname=\"crm.example\"} 1795228200",
                                        "backup_success_timestamp_seconds{task=\"backup/crm\"} 5",
                                        "updates_pending 1"};
    for (size_t i = 0; i < RF_COUNT(lines); i++) {
        rf_autofree char *line = rf_format("\nrichtfest_%s\n", lines[i]);
        assert_non_null(strstr(metrics, line));
    }
}

static void what_cannot_be_checked_is_not_resolved(void **state)
{
    (void)state;
    rf_autojson json_t *report = parse(troubled), *before = rf_health_problems(report, NULL);
    rf_autojson json_t *locked = parse("{" ARRAYS ",'guests_error':'locked'}"),
                       *healthy = parse("{" ARRAYS ",'guests':[]}");
    rf_autojson json_t *unchecked = rf_health_problems(locked, before), *none = rf_health_problems(healthy, before);
    assert_keys(unchecked, "guests watch/crm watch/crm/certificate backup/crm backup/crm/overdue ");
    assert_keys(none, "");
}

static void assert_due(json_t *record, const char *problems, time_t now, bool delivered, const char *expected)
{
    rf_autojson json_t *parsed = parse(problems), *due = rf_alerts_due(record, parsed, now, true);
    rf_autofree char *body = rf_alerts_body(due);
    assert_string_equal(body, expected);
    if (delivered)
        rf_alerts_sent(record, due, now);
}

static void a_channel_gets_what_it_has_missed(void **state)
{
    (void)state;
    rf_autojson json_t *record = json_object();
    assert_due(record, "{'a':'one','b':'two'}", 100, false, "PROBLEM: one\nPROBLEM: two\n");
    assert_due(record, "{'b':'two'}", 200, true, "PROBLEM: two\nRESOLVED: one\n");
    assert_due(record, "{'b':'two'}", 300, true, "");
    assert_due(record, "{'b':'worse'}", 400, true, "PROBLEM: worse\n");
    assert_due(record, "{'b':'worse'}", 400 + RF_ALERT_REMINDER_SECONDS, true, "STILL OPEN: worse\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_problem_has_a_key_and_a_metric),
        cmocka_unit_test(what_cannot_be_checked_is_not_resolved),
        cmocka_unit_test(a_channel_gets_what_it_has_missed),
    };
    return cmocka_run_group_tests_name("installer/engine/health_problems", tests, NULL, NULL);
}
