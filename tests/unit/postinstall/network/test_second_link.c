/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The second link's NIC and firewall rule, and the routing timers that go with it. */
#include "postinstall/network/firewall.h"
#include "postinstall/network/routing.h"
#include "postinstall/network/second_link.h"
#include "tests/unit/postinstall/cards.h"

#define GUEST "  - {name: crm, recipe: box}\n"
#define CLUSTER                                                                                                        \
    "cluster:\n  id: musterkunde-n1\n  timing: lan\n"                                                                  \
    "  nodes: [{id: musterkunde-n1, endpoint: 192.0.2.1, second_address: 192.168.99.1},\n"                             \
    "          {id: n2, endpoint: 198.51.100.2, second_address: 192.168.99.2}]\n"

static int run_step(struct fixture *fixture, const json_t *files, rf_error **err)
{
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_second_link_plan_add(fixture->model, files, plan);
    assert_int_equal(plan->count, 1);
    return plan->steps[0].ops->apply(&fixture->env, plan->steps[0].arg, err);
}

static void the_nic_gets_the_address_unless_it_has_the_default_route(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open_with(&fixture, GUEST CLUSTER, NULL, rf_runner_dry());
    fixture.profile->network.second_link.mac = rf_strdup(FIXTURE_CARD_MAC);
    make_card(&fixture, "eth0", FIXTURE_UPLINK_MAC);
    assert_int_equal(run_step(&fixture, NULL, &error), -1);
    assert_error_has(error, "no NIC has the MAC address");
    make_card(&fixture, "eth1", FIXTURE_CARD_MAC);
    fixture_write(&fixture, "/proc/net/route", ROUTES "eth1\t00000000\t0971CB00\t0003\t0\t0\t0\t00000000\t0\t0\t0\n",
                  0644);
    assert_int_equal(run_step(&fixture, NULL, &error), -1);
    assert_error_has(error, "carries a default route");
    assert_string_equal(rf_runner_dry_text(fixture.runner), "");

    fixture_write(&fixture, "/proc/net/route", ROUTES, 0644);
    assert_int_equal(run_step(&fixture, NULL, NULL), 0);
    rf_autofree char *text = fixture_read(&fixture, RF_SECOND_LINK_FILE);
    assert_non_null(strstr(text, "\nAddress=192.168.99.1/32\n"));
    assert_non_null(strstr(text, "\nDestination=192.168.99.2/32\n"));
    assert_string_equal(rf_runner_dry_text(fixture.runner), "networkctl reload\n");
    fixture_close(&fixture);
}

static void the_nic_is_released_when_the_key_is_removed(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_autojson json_t *files = json_pack("{s:s}", RF_SECOND_LINK_FILE, "digest");
    fixture_open_with(&fixture, GUEST CLUSTER, NULL, rf_runner_dry());
    fixture_write(&fixture, RF_SECOND_LINK_FILE, "[Match]\n", 0644);
    assert_int_equal(run_step(&fixture, files, NULL), 0);
    rf_autofree char *path = rf_node_path(fixture.model, RF_SECOND_LINK_FILE);
    assert_false(rf_exists(path));
    fixture_close(&fixture);
}

static void the_firewall_and_bird_follow_the_profile(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, GUEST CLUSTER, NULL, rf_runner_dry());
    rf_autofree char *rules = rf_firewall_text(fixture.model);
    rf_autoservice struct rf_service bird = rf_routing_bird(fixture.model);
    assert_non_null(strstr(rules, "ip saddr 192.168.99.2 ip daddr 192.168.99.1 udp dport 5406 accept"));
    assert_null(strstr(rules, "ip saddr 192.168.99.1"));
    assert_non_null(strstr(bird.files[0].text, "hold time 12;\n    keepalive time 2;"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_nic_gets_the_address_unless_it_has_the_default_route),
        cmocka_unit_test(the_nic_is_released_when_the_key_is_removed),
        cmocka_unit_test(the_firewall_and_bird_follow_the_profile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
