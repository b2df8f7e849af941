/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replication's decisions: roles, schedule, which copies stay, the plan, alerts, and when a failover is allowed. */
#include "base/core/config_file.h"
#include "postinstall/model/placement.h"
#include "postinstall/operations/failover.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/follow.h"
#include "postinstall/replication/history.h"
#include "postinstall/replication/link.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/status.h"
#include "tests/unit/postinstall/cluster/members.h"

#define PLAIN "{name: web, recipe: plain}"
#define WEB "{name: web, recipe: plain, replicate: {to: n2}}"
#define MAIL "{name: mail, recipe: plain, replicate: {to: n2, bandwidth: 4 MiB}}"
#define LINEAGE "33333333-3333-4333-8333-333333333333"
#define SILENT "{'n1': {'error': 'cannot reach n1'}}"

static struct member open_with(const char *node, const char *guests, const char *entry)
{
    rf_autofree char *placement = entry ? rf_format("{'web': %s}", entry) : rf_strdup("{}");
    return member_open(node, guests, member_facts(placement), unit_scratch());
}

static void the_copy_is_never_on_the_host(void **state)
{
    (void)state;
    automember struct member home = open_with("n1", WEB, "{'node': 'n1', 'standby': 'n3'}");
    automember struct member moved = open_with("n1", WEB, "{'node': 'n2', 'standby': 'n2'}");
    automember struct member failed = open_with("n1", WEB, "{'node': 'n2', 'standby': 'n3'}");
    assert_string_equal(rf_copy_standby(home.model->guests), "n2");
    assert_string_equal(rf_copy_standby(moved.model->guests), "n1");
    assert_string_equal(rf_copy_standby(failed.model->guests), "n3");
    assert_int_equal(rf_copy_role(home.model->guests), RF_COPY_SOURCE);
    assert_int_equal(rf_copy_role(moved.model->guests), RF_COPY_STANDBY);
    assert_int_equal(rf_copy_role(failed.model->guests), RF_COPY_NONE);
}

static void a_lone_node_waits_only_for_its_replicated_guests(void **state)
{
    (void)state;
    static const struct {
        const char *guest, *entry;
        enum rf_placement placement;
    } cases[] = {{PLAIN, "{'web': {'node': 'n1'}}", RF_GUEST_HERE},
                 {WEB, "{'web': {'node': 'n1'}}", RF_GUEST_UNCONFIRMED},
                 {PLAIN, "{'web': {'node': 'n1', 'standby': 'n2'}}", RF_GUEST_UNCONFIRMED}};
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        json_t *facts = member_facts(cases[i].entry);
        json_object_update_new(json_object_get(facts, "cluster"), quoted("{'unconfirmed': true, 'alone': true}"));
        automember struct member n1 = member_open("n1", cases[i].guest, facts, unit_scratch());
        assert_int_equal(rf_guest_placement(n1.model->guests), cases[i].placement);
    }
}

static void failures_are_retried_sooner_than_the_interval(void **state)
{
    (void)state;
    rf_autojson json_t *good = quoted("{'attempt': 10000}"), *once = quoted("{'attempt': 10000, 'failures': 1}");
    rf_autojson json_t *often = quoted("{'attempt': 10000, 'failures': 99}");
    assert_true(rf_history_due(NULL, 900, 10000));
    assert_false(rf_history_due(good, 900, 10840));
    assert_true(rf_history_due(good, 900, 10895));
    assert_true(rf_history_due(good, 900, 9000));
    assert_false(rf_history_due(once, 900, 10060));
    assert_true(rf_history_due(once, 900, 10120));
    assert_false(rf_history_due(often, 900, 10840));
    assert_true(rf_history_due(often, 900, 10900));
}

static void a_copy_stays_while_it_may_be_the_only_one(void **state)
{
    (void)state;
    static const struct {
        const char *guest, *entry;
        bool wanted;
    } cases[] = {
        {WEB, "{'node': 'n1'}", true},
        {WEB, NULL, true},
        {WEB, "{'node': 'n2'}", true}, /* it has no disk here */
        {PLAIN, "{'node': 'n1', 'lost': true}", true},
        {PLAIN, "{'node': 'n1', 'standby': 'n2'}", true}, /* until its host, which may be down, releases it */
        {PLAIN, "{'node': 'n1'}", false},
        {"", "{'node': 'n1'}", false},
        {"{name: web, recipe: plain, replicate: {to: n3}}", "{'node': 'n1'}", false},
    };
    rf_autojson json_t *point = quoted("{'lineage': '" LINEAGE "'}");
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        automember struct member n2 = open_with("n2", cases[i].guest, cases[i].entry);
        assert_int_equal(rf_copy_wanted(n2.model, "web", point), cases[i].wanted);
    }
    automember struct member host = open_with("n2", WEB, "{'node': 'n2'}");
    rf_config_file_set(unit_scratch(), RF_POOL_DIR "/web.qcow2", "", 0600, NULL);
    assert_true(rf_copy_wanted(host.model, "web", point));
    rf_config_file_set(unit_scratch(), RF_STATE_GUESTS "/web/lineage.json",
                       "{\"guest\": \"web\", \"id\": \"" LINEAGE "\"}", 0600, NULL);
    assert_false(rf_copy_wanted(host.model, "web", point));
}

static void assert_plan(const char *guest, const char *entry, const char *part)
{
    automember struct member n1 = open_with("n1", guest, entry);
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_replication_plan_add(n1.model, plan);
    rf_autofree char *text = rf_plan_text(plan);
    if (!strstr(text, part))
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static void the_plan_shows_the_start_and_the_end(void **state)
{
    (void)state;
    assert_plan(WEB, "{'node': 'n1'}", "Replicate web to n2 every 15min");
    assert_plan(WEB, "{'node': 'n1', 'standby': 'n2'}", "Nothing to do");
    assert_plan(WEB, "{'node': 'n2'}", "Nothing to do");
    assert_plan(PLAIN, "{'node': 'n1', 'standby': 'n2'}", "the copy of web on n2");
}

static char *problem_keys(const struct member *member, time_t now)
{
    rf_autojson json_t *status = rf_replication_status(member->model, now);
    const json_t *problems = json_object_get(status, "problems");
    char *keys = rf_strdup("");
    for (size_t i = 0; i < json_array_size(problems); i++)
        rf_append(&keys, "%s ", rf_json_string(json_array_get(problems, i), "key"));
    return keys;
}

static void both_nodes_alert_on_a_missing_copy_and_on_repeated_failures(void **state)
{
    (void)state;
    static const char *const nodes[] = {"n1", "n2"};
    for (size_t i = 0; i < RF_COUNT(nodes); i++) {
        automember struct member member = open_with(nodes[i], WEB, "{'node': 'n1'}");
        rf_history_begin(member.model->guests, NULL);
        rf_autofree char *early = problem_keys(&member, time(NULL) + 2400),
                         *late = problem_keys(&member, time(NULL) + 3000);
        rf_history_begin(member.model->guests, NULL);
        rf_autofree char *twice = problem_keys(&member, time(NULL));
        assert_string_equal(early, "");
        assert_string_equal(late, "replication/web/age ");
        assert_string_equal(twice, "replication/web ");
    }
}

static void transfers_share_the_clusters_bandwidth(void **state)
{
    (void)state;
    automember struct member n1 = open_with("n1", WEB ", " MAIL, "{'node': 'n1'}");
    const struct rf_node_guest *web = n1.model->guests, *mail = web + 1;
    rf_autolock struct rf_lock lock = {0};
    assert_int_equal(rf_link_rate(web), 0);
    assert_int_equal(rf_link_rate(mail), 4 << 20);
    n1.profile->cluster.bandwidth = 6 << 20;
    assert_int_equal(rf_link_rate(mail), 4 << 20);
    assert_int_equal(rf_copy_lock(n1.model, "web", RF_COPY_TRANSFER, true, &lock, NULL), 1);
    assert_int_equal(rf_link_rate(web), 6 << 20);
    assert_int_equal(rf_link_rate(mail), 3 << 20);
}

static void a_failover_needs_a_silent_host_or_a_lost_disk(void **state)
{
    (void)state;
    static const struct {
        const char *guests, *answers;
        bool off, booted_alone;
        const char *refusal;
    } cases[] = {
        {"{'web': {'node': 'n1'}}", SILENT, true, false, NULL},
        {"{'web': {'node': 'n1'}}", SILENT, true, true, NULL},
        {"{'web': {'node': 'n1'}}", SILENT, false, false, "1970-01-01 00:01 UTC"},
        {"{'web': {'node': 'n1'}}", "{'n1': {'result': {}}}", true, false, "is running"},
        {"{'web': {'node': 'n1', 'lost': true}}", "{'n1': {'result': {}}}", false, false, NULL},
        {"{'web': {'node': 'n2', 'lost': true}}", SILENT, true, false, "cluster takeover"},
        {"{'web': {'node': 'n2', 'lost': true, 'stale': 'n1'}}", SILENT, true, false, NULL},
        {"{'web': {'node': 'n1', 'move': {'to': 'n2'}}}", SILENT, true, false, NULL},
        {"{'web': {'node': 'n1', 'move': {'to': 'n3'}}}", SILENT, true, false, "may be running there"},
        {"{'web': {'node': 'n1'}, 'mail': {'node': 'n2', 'standby': 'n1'}}", SILENT, true, false, NULL},
        {"{'web': {'node': 'n1'}, 'mail': {'node': 'n2', 'standby': 'n1'}}", SILENT, true, true, "cluster confirm"},
    };
    rf_autojson json_t *point = quoted("{'time': 60}");
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        json_t *facts = member_facts(cases[i].guests);
        if (cases[i].booted_alone)
            json_object_set_new(json_object_get(facts, "cluster"), "unconfirmed", json_true());
        automember struct member n2 = member_open("n2", WEB, facts, unit_scratch());
        rf_autojson json_t *answers = quoted(cases[i].answers);
        const struct rf_failover_options options = {.source_is_off = cases[i].off, .answers = answers};
        rf_error *error = NULL;
        assert_int_equal(rf_failover_check(n2.model->guests, point, &options, &error), cases[i].refusal ? -1 : 0);
        if (cases[i].refusal)
            assert_error_has(error, cases[i].refusal);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, unit_scratch_open, unit_scratch_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_copy_is_never_on_the_host),
        TEST(a_lone_node_waits_only_for_its_replicated_guests),
        TEST(failures_are_retried_sooner_than_the_interval),
        TEST(a_copy_stays_while_it_may_be_the_only_one),
        TEST(the_plan_shows_the_start_and_the_end),
        TEST(both_nodes_alert_on_a_missing_copy_and_on_repeated_failures),
        TEST(transfers_share_the_clusters_bandwidth),
        TEST(a_failover_needs_a_silent_host_or_a_lost_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
