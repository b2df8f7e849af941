/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Plans with placement: which node may do what with a guest. */
#include "base/core/config_file.h"
#include "base/core/units.h"
#include "installer/status/cluster_status.h"
#include "postinstall/cluster/publish.h"
#include "postinstall/health/outage.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/placement.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/plan.h"
#include "tests/unit/postinstall/cluster/members.h"

#define WEB "{name: web, recipe: plain}"
#define DOMAIN                                                                                                         \
    "{name: dc1, recipe: active-directory, settings: {realm: AD.EXAMPLE.ORG, groups: [ts-users]}}, "                   \
    "{name: ts1, recipe: desk, directory: dc1, node: n2}"

/* The ids of all steps, each between spaces. Every step that is waited for must be in the plan. */
static char *step_ids(const struct member *member)
{
    rf_autoplan rf_plan *plan = rf_plan_new();
    char *ids = rf_strdup(" ");
    rf_node_plan_add(member->model, member->facts, plan);
    for (size_t i = 0; i < plan->count; i++) {
        assert_true(!plan->steps[i].after || strstr(ids, plan->steps[i].after));
        rf_append(&ids, "%s ", plan->steps[i].id);
    }
    return ids;
}

static void only_a_guests_own_node_plans_it(void **state)
{
    (void)state;
    static const struct {
        const char *entry, *flag, *placement, *step;
    } cases[] = {
        {"{'node': 'n1'}", NULL, "here", " start/web "},
        {"{'node': 'n1', 'ha': {'state': 'enabling'}}", NULL, "here", " start/web "},
        {"{'node': 'n2'}", NULL, "elsewhere", NULL},
        {"{'node': 'n2', 'lost': true}", "unconfirmed", "elsewhere", NULL},
        {"{'node': 'n1', 'move': {'to': 'n2'}}", NULL, "moving", NULL},
        {"{'node': 'n2', 'ha': {'state': 'active'}}", NULL, "ha", NULL},
        {"{'node': 'n1'}", "unconfirmed", "unconfirmed", " placement/web "},
        {"{'node': 'n1', 'lost': true}", NULL, "lost", " placement/web "},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_autofree char *placement = rf_format("{'web': %s}", cases[i].entry);
        json_t *facts = member_facts(placement);
        json_object_set_new(json_object_get(facts, "cluster"), cases[i].flag, json_true());
        automember struct member n1 = member_open("n1", WEB, facts, unit_scratch());
        rf_autofree char *ids = step_ids(&n1);
        assert_string_equal(rf_placement_name(rf_guest_placement(n1.model->guests)), cases[i].placement);
        assert_int_equal(strstr(ids, " disk/web ") != NULL, strcmp(cases[i].placement, "here") == 0);
        assert_true(cases[i].step ? strstr(ids, cases[i].step) != NULL : !strstr(ids, "/web "));
    }
}

static void an_unattended_run_does_not_place_a_guest(void **state)
{
    (void)state;
    automember struct member attended = member_open("n1", WEB, member_facts("{}"), unit_scratch());
    json_t *facts = member_facts("{}");
    json_object_set_new(facts, "unattended", json_true());
    automember struct member unattended = member_open("n1", WEB, facts, unit_scratch());
    rf_autofree char *with = step_ids(&attended), *without = step_ids(&unattended);
    assert_non_null(strstr(with, " disk/web "));
    assert_null(strstr(without, "/web "));
}

static void a_node_that_has_not_joined_only_lets_admins_in(void **state)
{
    (void)state;
    automember struct member n2 = member_open("n2", DOMAIN, NULL, unit_scratch());
    automember struct member rebuilt = member_open("n1", WEB, quoted("{'cluster': {'ticket': true}}"), unit_scratch());
    rf_autofree char *joining = step_ids(&n2), *founder = step_ids(&rebuilt);
    assert_string_equal(joining, " sshd admin/ada password/ada cluster ");
    assert_string_equal(founder, joining);
}

static void a_guest_outside_the_profile_is_retired_only_by_its_host(void **state)
{
    (void)state;
    json_t *facts = member_facts("{'mine': {'node': 'n1'}, 'theirs': {'node': 'n2'}}");
    json_object_set_new(facts, "guests", quoted("{'mine': {'digest': 'x'}, 'theirs': {'digest': 'x'}}"));
    automember struct member n1 = member_open("n1", "", facts, unit_scratch());
    rf_autofree char *ids = step_ids(&n1);
    assert_non_null(strstr(ids, " retire/mine "));
    assert_null(strstr(ids, "theirs"));
}

static void a_domain_member_waits_for_a_controller_on_another_node(void **state)
{
    (void)state;
    automember struct member n2 =
        member_open("n2", DOMAIN, member_facts("{'dc1': {'node': 'n1'}, 'ts1': {'node': 'n2'}}"), unit_scratch());
    rf_autofree char *ids = step_ids(&n2);
    assert_non_null(strstr(ids, " directory/ts1 disk/ts1 secret/ts1 enrol/ts1 "));
    assert_null(strstr(ids, "/dc1 "));
}

static void only_local_guests_need_memory(void **state)
{
    (void)state;
    const char *guests = "{name: big, recipe: plain, memory: 64 GB, cores: 32}, {name: web, recipe: plain, node: n2}";
    automember struct member n1 = member_open("n1", guests, member_facts("{}"), unit_scratch());
    automember struct member n2 = member_open("n2", guests, member_facts("{}"), unit_scratch());
    rf_autoproblems rf_problems tight = {0}, fine = {0};
    rf_capacity_check(n1.model, 8 * RF_GIB, 2, &tight);
    rf_capacity_check(n2.model, 8 * RF_GIB, 2, &fine);
    assert_int_equal(tight.count, 2);
    assert_int_equal(fine.count, 0);
}

static void store(const char *root, const struct member *member, const char *placement)
{
    rf_autojson json_t *bundle = members_bundle(placement);
    rf_autofree char *text = rf_json_text(bundle);
    assert_int_equal(rf_config_file_set(root, RF_CLUSTER_BUNDLE, text, 0600, NULL), 0);
    assert_int_equal(rf_config_file_set(root, RF_STATE_PROFILE, member->profile->text, 0600, NULL), 0);
    assert_int_equal(rf_config_file_set(root, RF_CLUSTER_CONFIRMED, "", 0600, NULL), 0);
}

static void an_outdated_plan_neither_creates_nor_starts_a_guest(void **state)
{
    (void)state;
    rf_autofree char *root = rf_format("%s/outdated", unit_scratch());
    automember struct member n1 = member_open("n1", WEB, member_facts("{'web': {'node': 'n1'}}"), root);
    const struct rf_node_guest *web = n1.model->guests;
    struct rf_step_env env = {0};
    rf_error *error = NULL;
    store(root, &n1, "{'web': {'node': 'n1'}}");
    assert_int_equal(rf_disk_may(web, NULL), 0);
    store(root, &n1, "{}");
    assert_int_equal(rf_disk_may(web, &error), -1);
    assert_error_has(error, "has not placed web");
    store(root, &n1, "{'web': {'node': 'n2'}}");
    assert_int_equal(rf_step_domain.apply(&env, web, &error), -1);
    assert_error_has(error, "web is on node n2");
    assert_int_equal(rf_step_start.apply(&env, web, &error), -1);
    assert_error_has(error, "web is on node n2");
}

static void a_provisioned_guest_has_no_autostart_and_only_its_host_monitors_it(void **state)
{
    (void)state;
    rf_autofree char *root = rf_format("%s/monitor", unit_scratch());
    assert_int_equal(rf_config_file_set(root, RF_STATE_GUESTS "/web/settled.json", "{}", 0600, NULL), 0);
    automember struct member n1 = member_open("n1", WEB, member_facts("{'web': {'node': 'n1'}}"), root);
    automember struct member n2 = member_open("n2", WEB, member_facts("{'web': {'node': 'n1'}}"), root);
    rf_autojson json_t *host = rf_outage_look(n1.model), *other = rf_outage_look(n2.model);
    assert_false(rf_domain_autostart(n1.model->guests));
    assert_true(json_is_false(json_object_get(json_array_get(host, 0), "well")));
    assert_json(other, "[null]");
}

static void a_lost_guest_can_be_deleted_although_nothing_of_it_is_here(void **state)
{
    (void)state;
    automember struct member n1 =
        member_open("n1", WEB, member_facts("{'web': {'node': 'n1', 'lost': true}}"), unit_scratch());
    rf_error *error = NULL;
    assert_null(rf_guest_domain(n1.model, "web", &error));
    assert_error_has(error, "richtfest guest import web FILE");
    assert_int_equal(rf_guest_delete(n1.model, "web", NULL), 0);
}

static void publishing_places_new_guests_and_keeps_the_others(void **state)
{
    (void)state;
    json_t *facts = member_facts("{'web': {'node': 'n1', 'address': '10.20.0.11'}, 'never': {'node': 'n3'},"
                                 " 'kept': {'node': 'n2', 'address': '10.20.0.10'}}");
    json_object_set_new(json_object_get(facts, "cluster"), "settings", quoted("{'drained': {'n1': true}}"));
    automember struct member n1 = member_open(
        "n1", "{name: web, recipe: plain, node: n2}, {name: a, recipe: plain}, {name: b, recipe: plain, node: n3}",
        facts, unit_scratch());
    rf_autojson json_t *patch = rf_publish_patch(n1.model);
    assert_json(json_object_get(patch, "guests"), "{'never': null, 'a': {'node': 'n2', 'address': '10.20.0.13'},"
                                                  " 'b': {'node': 'n3', 'address': '10.20.0.12'}}");
    assert_non_null(strstr(rf_json_string(patch, "profile"), "ada"));
    assert_null(strstr(rf_json_string(patch, "profile"), "storage"));
}

static void the_cluster_status_believes_the_node_that_runs_a_guest(void **state)
{
    (void)state;
    automember struct member n2 = member_open("n2", WEB, member_facts("{'web': {'node': 'n1'}}"), unit_scratch());
    rf_autojson json_t *idle = quoted("{'healthy': true}"), *down = quoted("{'n1': {'error': 'cannot reach n1'}}");
    rf_autojson json_t *running =
        quoted("{'healthy': true, 'guests': {'guests': [{'name': 'web', 'state': 'running', 'healthy': true}]}}");
    rf_autojson json_t *up = json_pack("{s:{s:O}}", "n1", "result", running);
    rf_autojson json_t *well = rf_cluster_status_json(n2.profile, n2.model->cluster, idle, up),
                       *failed = rf_cluster_status_json(n2.profile, n2.model->cluster, idle, down),
                       *moved = rf_cluster_status_json(n2.profile, n2.model->cluster, running, down);
    rf_autofree char *good = rf_cluster_status_text(well), *bad = rf_cluster_status_text(failed);
    assert_true(json_is_true(json_object_get(well, "healthy")));
    assert_non_null(strstr(good, "https://[2001:db8::2]:9090/"));
    assert_non_null(strstr(good, "not joined"));
    assert_non_null(strstr(bad, "NOT healthy: node n1, guest web."));
    assert_string_equal(rf_json_string(json_array_get(json_object_get(moved, "guests"), 0), "node"), "n2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_guests_own_node_plans_it),
        cmocka_unit_test(an_unattended_run_does_not_place_a_guest),
        cmocka_unit_test(a_node_that_has_not_joined_only_lets_admins_in),
        cmocka_unit_test(a_guest_outside_the_profile_is_retired_only_by_its_host),
        cmocka_unit_test(a_domain_member_waits_for_a_controller_on_another_node),
        cmocka_unit_test(only_local_guests_need_memory),
        cmocka_unit_test(an_outdated_plan_neither_creates_nor_starts_a_guest),
        cmocka_unit_test(a_provisioned_guest_has_no_autostart_and_only_its_host_monitors_it),
        cmocka_unit_test(a_lost_guest_can_be_deleted_although_nothing_of_it_is_here),
        cmocka_unit_test(publishing_places_new_guests_and_keeps_the_others),
        cmocka_unit_test(the_cluster_status_believes_the_node_that_runs_a_guest),
    };
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
