/* SPDX-License-Identifier: GPL-3.0-or-later */
#define RECIPES SHIPPED

#include "installer/engine/health_guests.h"
#include "installer/engine/health_problems.h"
#include "postinstall/model/revocations.h"
#include "postinstall/office/vpn_users.h"
#include "tests/unit/postinstall/fixture.h"

#define PROFILE                                                                                                        \
    "  - {name: dc1, recipe: active-directory, settings: {realm: AD.TEST.EXAMPLE}}\n"                                  \
    "  - {name: vm, recipe: debian}\n"                                                                                 \
    "access: {vpn: {peers: [{name: a, user: chef}, {name: b, user: cheff}, {name: c, user: carl}, {name: d}]}}\n"

enum { NOW = 1000000, HOUR = 3600 };

static json_t *answering(const struct rf_node_guest *controller)
{
    assert_string_equal(controller->asked->name, "dc1");
    return json_pack("{s:[{s:s,s:b},{s:s,s:b}]}", "users", "name", "Chef", "disabled", false, "name", "carl",
                     "disabled", true);
}

/* The health report of a node of which only the guests' records are known. */
static json_t *report_of(const rf_node_model *model)
{
    rf_autojson json_t *asked = json_object();
    json_t *report = json_pack("{s:o}", "watch", rf_health_guests(model, asked, NULL, NOW));
    rf_health_judge(report, NULL);
    return report;
}

static void assert_problems(const rf_node_model *model, const char *expected)
{
    rf_autojson json_t *report = report_of(model);
    rf_autofree char *keys = rf_strdup("");
    size_t index;
    json_t *problem;
    json_array_foreach(json_object_get(report, "problems"), index, problem)
    {
        if (!strstr(rf_json_string(problem, "key"), "/vpn/"))
            continue;
        assert_true(json_is_false(json_object_get(problem, "fails")));
        rf_append(&keys, "%s ", rf_json_string(problem, "key"));
    }
    assert_string_equal(keys, expected);
}

static int setup(void **state)
{
    struct fixture *fixture = *state = rf_alloc(sizeof(*fixture));
    fixture_open_with(fixture, PROFILE, NULL, rf_runner_dry());
    fixture_write(fixture, RF_STATE_GUESTS "/dc1/settled.json", "{}", 0600);
    return 0;
}

static int teardown(void **state)
{
    rf_autofree struct fixture *fixture = *state;
    fixture_close(fixture);
    return 0;
}

static void missing_and_disabled_users_are_reported_until_their_peers_are_blocked(void **state)
{
    const rf_node_model *model = ((struct fixture *)*state)->model;
    rf_vpn_users_check(model, answering, NOW);
    assert_problems(model, "guest/dc1/vpn/b guest/dc1/vpn/c ");
    rf_autojson json_t *report = report_of(model), *change = json_pack("{s:b}", "disabled", true);
    rf_autofree char *text = rf_health_text(report);
    assert_non_null(strstr(text, "b belongs to cheff, who is no user of the domain"));
    assert_non_null(strstr(text, "richtfest user disable carl"));
    assert_int_equal(rf_revocations_set(&model->guests[0], "carl", change, NULL), 0);
    assert_problems(model, "guest/dc1/vpn/b ");
    model->profile->access.vpn.peers[1].user[strlen("chef")] = '\0';
    assert_problems(model, "");
}

/* The fixture's libvirt has no such guest, so the real source gets no answer. */
static void a_silent_controller_neither_raises_nor_resolves_a_warning(void **state)
{
    const rf_node_model *model = ((struct fixture *)*state)->model;
    rf_vpn_users_check(model, rf_users_if_reachable, NOW);
    assert_problems(model, "");
    rf_vpn_users_check(model, answering, NOW);
    rf_vpn_users_check(model, rf_users_if_reachable, NOW);
    assert_problems(model, "guest/dc1/vpn/b guest/dc1/vpn/c ");
}

static void the_check_is_due_every_hour(void **state)
{
    const rf_node_model *model = ((struct fixture *)*state)->model;
    assert_true(rf_vpn_users_due(model, NOW));
    rf_vpn_users_check(model, answering, NOW);
    assert_false(rf_vpn_users_due(model, NOW + HOUR - 1));
    assert_true(rf_vpn_users_due(model, NOW + HOUR) && rf_vpn_users_due(model, NOW - HOUR));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(missing_and_disabled_users_are_reported_until_their_peers_are_blocked),
        TEST(a_silent_controller_neither_raises_nor_resolves_a_warning),
        TEST(the_check_is_due_every_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
