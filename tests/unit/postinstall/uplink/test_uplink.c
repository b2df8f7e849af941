/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The profile names another card than networkd's files. */
#include "postinstall/plan.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/stand_in.h"
#include "postinstall/uplink/uplink.h"
#include "tests/unit/postinstall/cards.h"

#define NEW_MAC "52:54:00:00:00:01"

/* A node that was installed with the profile's card, reached by the card `mac`, and whose profile then names `wanted` (NULL: none). */
static void open_node(struct fixture *fixture, bool bridged, const char *mac, const char *wanted)
{
    fixture_open_with(fixture, fixture_bridges, NULL, rf_runner_dry());
    if (!bridged)
        fixture->profile->network.bridges_count = 0;
    rf_autofree char *network = rf_uplink_network(fixture->profile), *itself = rf_uplink_bridge(fixture->profile),
                     *netdev = rf_uplink_netdev(fixture->profile);
    fixture_write(fixture, RF_UPLINK_NETWORK, network, 0644);
    if (netdev) {
        fixture_write(fixture, RF_UPLINK_BRIDGE, itself, 0644);
        fixture_write(fixture, RF_UPLINK_NETDEV, netdev, 0644);
        made_by_networkd(fixture, "rfb-lan", "eth0");
    }
    make_card(fixture, "eth0", mac);
    rf_autofree char *routes =
        rf_format(ROUTES "%s\t00000000\t0971CB00\t0003\t0\t0\t100\t00000000\t0\t0\t0\n", bridged ? "rfb-lan" : "eth0");
    fixture_write(fixture, "/proc/net/route", routes, 0644);
    free(fixture->profile->network.uplink.match_mac);
    fixture->profile->network.uplink.match_mac = rf_strdup(wanted);
}

static void apply(struct fixture *fixture)
{
    assert_int_equal(rf_step_uplink.probe(&fixture->env, fixture->model, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_uplink.apply(&fixture->env, fixture->model, NULL), 0);
    assert_int_equal(rf_step_uplink.probe(&fixture->env, fixture->model, NULL), RF_PROBE_DONE);
}

static void as_the_installation_would(const struct fixture *fixture)
{
    rf_autofree char *network = rf_uplink_network(fixture->profile), *netdev = rf_uplink_netdev(fixture->profile);
    rf_autofree char *found = fixture_read(fixture, RF_UPLINK_NETWORK),
                     *found_netdev = fixture_read(fixture, RF_UPLINK_NETDEV);
    assert_string_equal(found, network);
    if (netdev)
        assert_string_equal(found_netdev, netdev);
}

/* Without a word to networkd: it runs by that card already. */
static void the_new_card_is_named(void **state)
{
    (void)state;
    for (int bridged = 0; bridged <= 1; bridged++) {
        struct fixture fixture;
        open_node(&fixture, bridged, NEW_MAC, NEW_MAC);
        apply(&fixture);
        as_the_installation_would(&fixture);
        assert_string_equal(rf_runner_dry_text(fixture.runner), "");
        fixture_close(&fixture);
    }
}

static void no_card_is_named_any_more_and_again(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false, FIXTURE_UPLINK_MAC, NULL);
    apply(&fixture);
    as_the_installation_would(&fixture);
    fixture.profile->network.uplink.match_mac = rf_strdup(FIXTURE_UPLINK_MAC);
    apply(&fixture);
    as_the_installation_would(&fixture);
    fixture_close(&fixture);
}

static void what_a_person_wrote_stays(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, false, NEW_MAC, NEW_MAC);
    fixture_write(&fixture, RF_UPLINK_NETWORK,
                  "[Match]\nPermanentMACAddress=" FIXTURE_UPLINK_MAC "\n[Network]\nAddress=203.0.113.4/24\n", 0644);
    apply(&fixture);
    rf_autofree char *found = fixture_read(&fixture, RF_UPLINK_NETWORK);
    assert_string_equal(found, "[Match]\nPermanentMACAddress=" NEW_MAC "\n[Network]\nAddress=203.0.113.4/24\n");
    fixture_write(&fixture, RF_UPLINK_NETWORK, "[Match]\nName=eth0\n", 0644);
    rf_error *error = NULL;
    assert_int_equal(rf_step_uplink.apply(&fixture.env, fixture.model, &error), -1);
    assert_error_has(error, "was edited manually and its NIC match cannot be found; enter PermanentMACAddress=" NEW_MAC
                            " there yourself");
    fixture_close(&fixture);
}

static void refused(struct fixture *fixture, const char *why)
{
    rf_autofree char *before = fixture_read(fixture, RF_UPLINK_NETWORK);
    rf_error *error = NULL;
    assert_int_equal(rf_step_uplink.apply(&fixture->env, fixture->model, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, why);
    rf_autofree char *after = fixture_read(fixture, RF_UPLINK_NETWORK);
    assert_string_equal(before, after);
}

static void nothing_is_cut_off(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, true, FIXTURE_UPLINK_MAC, NEW_MAC);
    refused(&fixture, "no NIC has the MAC address " NEW_MAC "; available NICs: eth0 " FIXTURE_UPLINK_MAC);
    make_card(&fixture, "eth1", NEW_MAC);
    refused(&fixture, NEW_MAC " (eth1) is not the node's current uplink NIC");
    fixture_write(&fixture, "/proc/net/route", ROUTES, 0644); /* from the console, without any network */
    rf_autorunner rf_runner *busy = rf_runner_fault(rf_runner_dry(), 1, 1);
    struct rf_step_env env = fixture.env;
    env.runner = busy;
    assert_int_equal(rf_step_uplink.apply(&env, fixture.model, NULL), -1); /* as a kill before it: see apply() */
    as_the_installation_would(&fixture);
    apply(&fixture);
    assert_string_equal(rf_runner_dry_text(fixture.runner), "networkctl reload\n");
    fixture_close(&fixture);
}

/* What the plan, the run and `status` know of it. */
static void a_card_that_stands_in_is_said(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, true, NEW_MAC, FIXTURE_UPLINK_MAC);
    rf_autojson json_t *lost = rf_uplink_facts(fixture.root);
    assert_null(rf_uplink_text(lost));
    fixture_write(&fixture, RF_STAND_IN_CARD, "[Match]\nPermanentMACAddress=" NEW_MAC "\n", 0644);
    rf_autojson json_t *uplink = rf_uplink_facts(fixture.root), *facts = json_pack("{s:O}", "uplink", uplink);
    rf_autofree char *said = rf_uplink_text(uplink);
    assert_string_equal(said, "the uplink NIC " FIXTURE_UPLINK_MAC " is not in this machine, and " NEW_MAC
                              " is used as the fallback NIC: set \"" NEW_MAC
                              "\" as `network.uplink.match.mac` in the profile and apply it");
    assert_false(rf_uplink_differs(fixture.profile, uplink));
    rf_autoproblems rf_problems problems = {0};
    const struct rf_node_options options = {.recipes_dir = RECIPES, .root = fixture.root, .uri = "test:///default"};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(fixture.profile, facts, &options, &problems);
    assert_string_equal(model->uplink_mac, NEW_MAC);
    assert_int_equal(rf_step_bridge.probe(&fixture.env, &model->bridges[0], NULL), RF_PROBE_DONE);
    fixture_close(&fixture);
}

static void assert_uplink_mac(const struct fixture *fixture, const char *wanted)
{
    rf_autojson json_t *uplink = rf_uplink_facts(fixture->root), *facts = json_pack("{s:O}", "uplink", uplink);
    rf_autoproblems rf_problems problems = {0};
    const struct rf_node_options options = {.recipes_dir = RECIPES, .root = fixture->root, .uri = "test:///default"};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(fixture->profile, facts, &options, &problems);
    assert_string_equal(model->uplink_mac, wanted);
}

/* By its address the packet filter lets the node speak. The one that the profile names is only taken where the other does not lead out. */
static void the_card_in_use_counts(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, true, FIXTURE_UPLINK_MAC, NEW_MAC);
    make_card(&fixture, "eth1", NEW_MAC);
    assert_uplink_mac(&fixture, FIXTURE_UPLINK_MAC);
    fixture_write(&fixture, "/proc/net/route", ROUTES, 0644);
    assert_uplink_mac(&fixture, NEW_MAC);
    fixture_close(&fixture);
}

static void the_plan_has_it_where_it_differs(void **state)
{
    (void)state;
    struct fixture fixture;
    open_node(&fixture, true, NEW_MAC, NEW_MAC);
    rf_autojson json_t *uplink = rf_uplink_facts(fixture.root), *facts = json_pack("{s:O}", "uplink", uplink);
    rf_autoplan rf_plan *plan = rf_plan_new();
    rf_node_plan_add(fixture.model, facts, plan);
    size_t at = 0;
    while (at < plan->count && strcmp(plan->steps[at].id, "uplink") != 0)
        at++;
    assert_true(at + 1 < plan->count);
    assert_string_equal(plan->steps[at].title, "Use NIC " NEW_MAC " as the uplink");
    assert_true(plan->steps[at].independent);
    assert_string_equal(plan->steps[at + 1].id, "bridge/lan"); /* which compares the files with the profile */
    assert_string_equal(plan->steps[at + 1].after, "uplink");
    fixture_close(&fixture);
}

/* `root deploy` runs the old program, so an upgraded node starts with the released file. */
static void only_an_unedited_released_file_is_regenerated(void **state)
{
    (void)state;
#define RELEASED                                                                                                       \
    "# Written by Richtfest from network.uplink.\n[Match]\nType=ether\nName=en* eth*\n\n"                              \
    "[Network]\nDHCP=yes\n\n[DHCPv4]\nClientIdentifier=mac\nUseDomains=yes\n"
    struct fixture fixture;
    open_node(&fixture, false, NEW_MAC, NULL);
    fixture_write(&fixture, RF_UPLINK_NETWORK, RELEASED, 0644);
    assert_int_equal(rf_step_uplink.probe(&fixture.env, fixture.model, NULL), RF_PROBE_TODO);
    fixture_write(&fixture, RF_UPLINK_NETWORK, RELEASED "[Address]\nAddress=203.0.113.4/24\n", 0644);
    assert_int_equal(rf_step_uplink.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_unedited_released_file_is_regenerated),
        cmocka_unit_test(the_new_card_is_named),
        cmocka_unit_test(no_card_is_named_any_more_and_again),
        cmocka_unit_test(what_a_person_wrote_stays),
        cmocka_unit_test(nothing_is_cut_off),
        cmocka_unit_test(the_card_in_use_counts),
        cmocka_unit_test(a_card_that_stands_in_is_said),
        cmocka_unit_test(the_plan_has_it_where_it_differs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
