/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `recipe` in lan.open, from the profile to the firewall. */
#define RECIPES SHIPPED

#include "postinstall/network/isolation_lan.h"
#include "profiles/shared.h"
#include "tests/unit/postinstall/fixture.h"

static char *rules_for(const char *open)
{
    rf_autofree char *text =
        rf_format("%s%s%s  - {name: dc1, recipe: active-directory, settings: {realm: AD.X.EXAMPLE},"
                  " bridge: dmz, lan: {open: %s}}\n",
                  fixture_head, fixture_bridges_network, fixture_storage, open);
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = rf_profile_parse("test.yaml", text, strlen(text), &problems);
    assert_non_null(profile);
    const struct rf_node_options options = {.recipes_dir = RECIPES};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, &options, &problems);
    assert_non_null(model);
    return rf_lan_bridged(model);
}

#define CONTROLLER_PORTS                                                                                               \
    "udp/53, tcp/53, udp/88, tcp/88, udp/123, tcp/135, tcp/389, udp/389, tcp/445, udp/464, tcp/464, tcp/636, "         \
    "tcp/3268, tcp/3269, tcp/49152-49407"

static void recipe_opens_exactly_the_ports_of_the_recipe(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"recipe", "[" CONTROLLER_PORTS "]"},
                                          {"[tcp/22, RECIPE]", "[tcp/22, " CONTROLLER_PORTS "]"}};
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *by_word = rules_for(rows[i][0]), *listed = rules_for(rows[i][1]);
        assert_string_equal(by_word, listed);
        assert_non_null(strstr(by_word, "tcp dport 49152-49407 accept"));
    }
}

static void a_member_with_release_0_1_does_not_know_the_word(void **state)
{
    (void)state;
    rf_autofree char *unknown = rf_shared_unknown_to_0_1("guests: [{name: a, lan: {open: [tcp/22, recipe]}}]");
    assert_non_null(unknown);
    assert_string_equal(unknown, "this spelling of guests[0].lan.open[1]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recipe_opens_exactly_the_ports_of_the_recipe),
        cmocka_unit_test(a_member_with_release_0_1_does_not_know_the_word),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
