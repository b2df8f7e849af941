/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From a health report to the status, alerts and metrics. test_web_page_states.py continues with the golden file. */
#include "installer/engine/health_checks.h"
#include "installer/engine/health_problems.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/metrics.h"
#include "tests/unit/unit.h"

#define ARRAYS "'arrays':[{'name':'system','state':'clean'},{'name':'data','state':'clean'}]"
#define GUEST(members) "{" ARRAYS ",'watch':{'guests':[{'name':'crm'," members "}]}}"

enum { HOUR = 3600, DAY = 24 * HOUR };

/* Together, these trigger every check. */
static const char troubled[] =
    "{'time':1000000,'arrays':[{'name':'data','state':'degraded','members':2,'working':1}],"
    "'network':{'healthy':false,'problem':'the gateway does not answer','mesh':[{'node':'n3','connected':false}],"
    "'public_problem':'an address is missing','links':[{'name':'san','problem':'no carrier'}]},"
    "'cluster':{'healthy':false,'problem':'unconfirmed','majority':false,"
    "'peers':[{'node':'n2','reachable':false},{'node':'n3','reachable':true},{'node':'n4','reachable':true}],"
    "'profile_problems':[{'key':'cluster-profile','message':'this node keeps its previous profile','fails':false}],"
    "'witness':{'endpoint':'w.example','votes':false}},'old_disk':'GRUB booted from an out-of-date disk',"
    "'disks':[{'member':1,'well':true},{'member':2,'well':false,'why':'not found'}],"
    "'smart':[{'name':'sda','identity':'S\\\\1','passed':true,'warning':'unreadable sectors: 3'}],"
    "'space':{'system':{'size':1000,'free':50},'images':{'size':1000,'free':99}},"
    "'pools':[{'name':'bulk','problems':[{'key':'pool/bulk','message':'pool bulk is unavailable','fails':true}]}],"
    "'watch':{'guests':[{'name':'crm','healthy':false,'outage':'crm is unhealthy: off','hostname':'crm.example',"
    "'drift':{'cores':{'actual':'4','profile':'2'}},'expires':1795228200,'certificate_warning':'expired',"
    "'ha':{'protected':false,'reason':'no-current-replica','detail':'both are outdated','growth_error':'full'}},"
    "{'name':'cloud','healthy':false,'stale':true,'condition':{'updates_failed':true,'reboot_required':false,"
    "'filesystems':[{'mount':'/a\\u0022','size':4000000000000,'free':7},{'mount':'/a\\u0022','size':1,'free':1}],"
    "'application':{'name':'Nextcloud','version':'31.0.4','end_of_support':900000},"
    "'problems':[{'key':'guest/cloud/space','message':'/ is full','fails':true},"
    "{'key':'guest/cloud/support','message':'Nextcloud 31 is unsupported','fails':false}]}}]},"
    "'ha':{'problems':[{'key':'failover/crm','message':'guest crm failed over from n2','fails':false}]},"
    "'replication':{'problems':[{'key':'replication/cloud','message':'the copy of cloud is too old','fails':false}]},"
    "'operations':{'problems':[{'key':'operation/crm/move','message':'the move of crm failed','fails':false}],"
    "'damaged':[{'key':'damage/crm','message':'the disk of crm is damaged','fails':true}]},"
    "'backup':{'jobs':[{'id':'backup/crm','overdue':true,'failure':{'message':'full'},'success':{'time':5}}],"
    "'problems':[{'key':'backup/crm/missing','message':'the last backup of crm is missing','fails':true}]},"
    "'updates':{'automatic':true,'pending':['libc6'],'overdue':true,'reboot_required':['the kernel'],'reboot_since':1,"
    "'problems':[{'key':'update/turn','message':'this node is in maintenance','fails':false}]},"
    "'security':{'locked_admins':[{'name':'bernd'}]},"
    "'audit':{'problems':[{'key':'audit/gap','message':'entries are missing','fails':true}]},"
    "'last_run':{'state':'failed','at':'noon'},'alerts':{'channels':{'ops':'503','email':null},'heartbeat':'404'}}";
static const char locked[] = "{" ARRAYS ",'watch':{'error':'locked'},'encryption':{'open':false},"
                             "'space':{'images':{'unmounted':true}},"
                             "'updates':{'automatic':true,'error':'no archive','paused':true}}";

static json_t *parse(const char *text)
{
    rf_autofree char *json = rf_replace(text, "'", "\"");
    json_t *parsed = json_loads(json, 0, NULL);
    assert_non_null(parsed);
    return parsed;
}

static json_t *judged(const char *text, const json_t *state)
{
    json_t *report = parse(text);
    rf_health_judge(report, state);
    return report;
}

/* The open alerts after one run of the monitor; borrowed. */
static json_t *monitor(json_t *state, const char *text, time_t now)
{
    rf_autojson json_t *report = judged(text, state);
    json_t *alerts = rf_health_alerts(report, state, now);
    json_object_set_new(state, "problems", alerts);
    return alerts;
}

static void assert_keys(json_t *problems, const char *expected)
{
    rf_autofree char *keys = rf_strdup("");
    for (void *at = json_object_iter(problems); at; at = json_object_iter_next(problems, at))
        rf_append(&keys, "%s ", json_object_iter_key(at));
    assert_string_equal(keys, expected);
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is missing from:\n%s", part, text);
}

static void follow_to_all_outputs(const char *text, json_t *all)
{
    rf_autojson json_t *state = json_object(), *record = json_object(), *report = judged(text, NULL);
    monitor(state, text, 1);
    json_t *alerts = monitor(state, text, DAY), *problems = json_object_get(report, "problems");
    rf_autojson json_t *due = rf_alerts_due(record, alerts, DAY, true);
    rf_autofree char *status = rf_health_text(report), *mail = rf_alerts_body(due);
    rf_autofree char *metrics = rf_metrics_text(report, alerts);
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        rf_autofree char *label = rf_replace(rf_json_string(problem, "key"), "\\", "\\\\");
        rf_autofree char *sample = rf_format("\nrichtfest_problem{key=\"%s\"} 1\n", label);
        assert_has(status, rf_json_string(problem, "message"));
        assert_has(mail, rf_json_string(problem, "message"));
        assert_has(metrics, sample);
    }
    assert_int_equal(json_object_size(alerts), json_array_size(problems));
    json_array_extend(all, problems);
}

static void every_check_reaches_status_alerts_metrics_and_the_page(void **state)
{
    (void)state;
    rf_autojson json_t *all = json_array(), *seen = json_object();
    follow_to_all_outputs(troubled, all);
    follow_to_all_outputs(locked, all);
    for (size_t i = 0; i < json_array_size(all); i++)
        json_object_set_new(seen, rf_json_string(json_array_get(all, i), "check"), json_true());
    for (const struct rf_check *check = rf_checks; check->key; check++)
        if (!json_object_get(seen, check->key))
            fail_msg("no report of this test triggers the check %s", check->key);
    rf_autofree char *text = rf_json_text(all);
    unit_golden("tests/golden/installer/problems.json", text);
}

static void only_some_problems_fail_the_status(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {troubled, "NOT healthy: the network, the public ports, link san, the cluster membership, a disk, an array, "
                   "pool bulk, guest crm, guest cloud, the "
                   "backups, a disk image, the last run, the audit log;"},
        {locked, "NOT healthy: the encryption, the images volume;"},
        {"{" ARRAYS ",'smart':[{'passed':false,'warning':'failed'}]}", "NOT healthy: a disk;"},
        {"{" ARRAYS ",'smart':[{'passed':true,'warning':'worn'}]}", "\nAll healthy.\n"},
        {"{" ARRAYS ",'cluster':{'peers':[{'node':'n2','reachable':false}]}}", "\nAll healthy.\n"},
        {GUEST("'healthy':true,'ha':{'protected':false}"), "\nAll healthy.\n"},
        {GUEST("'healthy':false,'stale':true"), "\nUNKNOWN: "},
        {GUEST("'healthy':false"), "guest recover GUEST'.\n\nNOT healthy: guest crm;"},
        {GUEST("'healthy':true,'outage':'over, but not noted yet','ha':{'protected':true}"), "\nAll healthy.\n"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autojson json_t *report = judged(rows[i][0], NULL);
        rf_autofree char *text = rf_health_text(report);
        assert_has(text, rows[i][1]);
        assert_int_equal(json_is_true(json_object_get(report, "healthy")), !strpbrk(rows[i][1], ":"));
    }
}

static void figures_become_metrics(void **state)
{
    (void)state;
    rf_autojson json_t *report = judged(troubled, NULL), *alerts = json_object();
    rf_autofree char *metrics = rf_metrics_text(report, alerts);
    static const char *const lines[] = {
        "smart_passed{disk=\"S\\\\1\"} 1",
        "disk_healthy{member=\"2\"} 0",
        "certificate_expiry_timestamp_seconds{hostname=\"crm.example\"} 1795228200",
        "backup_success_timestamp_seconds{task=\"backup/crm\"} 5",
        "updates_pending 1",
        "guest_healthy{guest=\"crm\"} 0",
        "guest_protected{guest=\"crm\"} 0",
        "guest_updates_failed{guest=\"cloud\"} 1",
        "guest_reboot_required{guest=\"cloud\"} 0",
        "guest_end_of_support_timestamp_seconds{guest=\"cloud\"} 900000",
        "guest_application_info{guest=\"cloud\",application=\"Nextcloud\",version=\"31.0.4\"} 1",
        "guest_filesystem_size_bytes{guest=\"cloud\",mount=\"/a\\\"\"} 4000000000000",
        "guest_filesystem_free_bytes{guest=\"cloud\",mount=\"/a\\\"\"} 7",
        "cluster_member_reachable{node=\"n2\"} 0",
        "cluster_witness_votes 0",
        "network_healthy 0"};
    for (size_t i = 0; i < RF_COUNT(lines); i++) {
        rf_autofree char *line = rf_format("\nrichtfest_%s\n", lines[i]);
        assert_has(metrics, line);
    }
    assert_null(strstr(metrics, "mount=\"/a\\\"\"} 1\n"));
}

static void what_cannot_be_checked_is_not_resolved(void **unused)
{
    (void)unused;
    rf_autojson json_t *state = json_object();
    monitor(state, troubled, 1);
    assert_keys(monitor(state, "{" ARRAYS ",'watch':{'error':'locked'}}", 2),
                "guests cluster/n2 cluster/n3 quorum witness watch/crm watch/crm/certificate guest/cloud/space "
                "guest/cloud/support ha/crm ha/crm/space backup/crm backup/crm/overdue backup/crm/missing ");
    assert_keys(monitor(state, "{" ARRAYS "}", 3), "");
}

static void a_transition_becomes_an_alert_only_if_it_lasts(void **unused)
{
    (void)unused;
    static const char moving[] = GUEST("'ha':{'protected':false,'reason':'moving'}");
    rf_autojson json_t *state = json_object();
    assert_keys(monitor(state, moving, 0), "");
    assert_keys(monitor(state, GUEST("'ha':{'protected':true}"), HOUR / 2), "");
    assert_keys(monitor(state, moving, HOUR), "");
    assert_keys(monitor(state, moving, 2 * HOUR - 1), "");
    assert_keys(monitor(state, moving, 2 * HOUR), "ha/crm ");
    assert_keys(monitor(state, moving, 2 * HOUR + 1), "ha/crm ");
}

static void what_may_be_starting_alerts_at_the_second_check(void **unused)
{
    (void)unused;
    static const char *const cases[][2] = {
        {GUEST("'ha':{'protected':false,'reason':'not-running'}"), "ha/crm "},
        {"{" ARRAYS ",'network':{'healthy':false,'cluster_services':true}}", "network "},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_autojson json_t *state = json_object();
        assert_keys(monitor(state, cases[i][0], 0), "");
        assert_keys(monitor(state, cases[i][0], 180), cases[i][1]);
    }
}

static void a_resynchronization_is_one_message(void **unused)
{
    (void)unused;
    rf_autojson json_t *state = json_object();
    rf_autojson json_t *first =
        json_incref(monitor(state, GUEST("'ha':{'protected':false,'reason':'resync','detail':'1%'}"), 0));
    assert_keys(first, "ha/crm ");
    assert_true(
        json_equal(first, monitor(state, GUEST("'ha':{'protected':false,'reason':'resync','detail':'2%'}"), 1)));
}

static void report_url_gets_what_no_other_command_sends(void **state)
{
    (void)state;
    rf_autojson json_t *report = judged(troubled, NULL), *alerts = rf_health_alerts(report, NULL, 0);
    rf_autojson json_t *events = rf_health_events(report, alerts, NULL);
    assert_keys(
        events,
        "network storage-link/san cluster/n2 cluster/n3 cluster-profile quorum witness boot/stale-disk smart/S\\1 "
        "space/system space/images pool/bulk guest/cloud/space guest/cloud/support ha/crm ha/crm/space "
        "failover/crm backup/crm/missing replication/cloud operation/crm/move damage/crm update/held update/overdue "
        "update/reboot update/turn admin/bernd audit/gap alerts/ops heartbeat ");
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
        cmocka_unit_test(every_check_reaches_status_alerts_metrics_and_the_page),
        cmocka_unit_test(what_may_be_starting_alerts_at_the_second_check),
        cmocka_unit_test(only_some_problems_fail_the_status),
        cmocka_unit_test(figures_become_metrics),
        cmocka_unit_test(a_transition_becomes_an_alert_only_if_it_lasts),
        cmocka_unit_test(a_resynchronization_is_one_message),
        cmocka_unit_test(report_url_gets_what_no_other_command_sends),
        cmocka_unit_test(what_cannot_be_checked_is_not_resolved),
        cmocka_unit_test(a_channel_gets_what_it_has_missed),
    };
    return cmocka_run_group_tests_name("installer/engine/health_problems", tests, NULL, NULL);
}
