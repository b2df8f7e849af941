/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/configure.h"
#include "postinstall/model/description.h"
#include "tests/unit/postinstall/fixture.h"

static void assert_announces(const char *open, bool vpn, const char *expected)
{
    rf_autofree char *text =
        rf_format("%s%s%s  - {name: dc1, recipe: active-directory, settings: {realm: AD.X.EXAMPLE}, "
                  "bridge: dmz, lan: {address: 192.168.20.5/24, open: [%s]}}\n%s",
                  fixture_head, fixture_bridges_network, fixture_storage, open,
                  vpn ? "access: {vpn: {endpoint: n1.x.example, peers: [{name: laptop}]}}\n" : "");
    rf_autoproblems rf_problems problems = {0};
    rf_autoprofile rf_profile *profile = rf_profile_parse("test.yaml", text, strlen(text), &problems);
    assert_non_null(profile);
    const struct rf_node_options options = {.recipes_dir = SHIPPED};
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, NULL, &options, &problems);
    assert_non_null(model);
    rf_autojson json_t *description = rf_description(&model->guests[0]);
    rf_autofree char *found =
        json_dumps(json_object_get(json_object_get(description, "lan"), "announce"), JSON_COMPACT);
    assert_string_equal(found, expected);
}

static void a_bridged_domain_controller_announces_what_its_clients_reach(void **state)
{
    (void)state;
    assert_announces("all", false, "[\"lan\"]");
    assert_announces("tcp/22, udp/50-60", false, "[\"lan\"]");
    assert_announces("recipe", false, "[\"lan\"]");
    assert_announces("all", true, "[\"lan\",\"private\"]");
    assert_announces("tcp/22, udp/445", true, "[\"private\"]");
}

#define PROXY "http://user:hunter2@proxy.example:3128"

static void the_proxy_is_a_secret_and_reconfigures_the_guest(void **state)
{
    (void)state;
    struct fixture fixture;
    char before[RF_SHA256_HEX], after[RF_SHA256_HEX];
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_configure_digest(guest, before);
    fixture.profile->network.proxy = rf_strdup(PROXY);
    rf_configure_digest(guest, after);
    assert_string_not_equal(before, after);
    rf_autojson json_t *description = rf_description(guest), *secrets = json_pack("{s:s}", "admin", "pw");
    rf_description_add(description, NULL, NULL, secrets);
    assert_string_equal(rf_json_string(json_object_get(description, RF_CREDENTIALS), "richtfest_proxy"), PROXY);
    assert_string_equal(rf_json_string(json_object_get(description, RF_CREDENTIALS), "admin"), "pw");
    json_object_del(description, RF_CREDENTIALS);
    rf_autofree char *public = rf_json_text(description);
    assert_null(strstr(public, "hunter2"));
    fixture_close(&fixture);
}

static void foreign_images_and_profiles_without_a_proxy_get_no_new_keys(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    const struct rf_node_guest *guest = &fixture.model->guests[0];
    rf_autojson json_t *without = rf_description(guest);
    assert_null(json_object_get(without, RF_CREDENTIALS));
    assert_null(json_object_get(without, "no_proxy"));
    fixture.profile->network.proxy = rf_strdup(PROXY);
    guest->recipe->fetch.url = rf_strdup("url");
    rf_autojson json_t *foreign = rf_description(guest);
    assert_true(json_equal(without, foreign));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bridged_domain_controller_announces_what_its_clients_reach),
        cmocka_unit_test(the_proxy_is_a_secret_and_reconfigures_the_guest),
        cmocka_unit_test(foreign_images_and_profiles_without_a_proxy_get_no_new_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
