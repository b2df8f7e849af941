/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/host/unheeded.h"
#include "postinstall/secrets/secret.h"
#include "tests/unit/postinstall/fixture.h"

static void a_node_that_has_it_all_is_silent(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_bridges, NULL, rf_runner_dry());
    rf_autojson json_t *facts = json_pack("{s:{s:b}, s:{s:{s:I}}}", "uplink", "bridge", 1, "guests", "dc1", "disk",
                                          (json_int_t)80 << 30); /* the profile says no size */
    assert_null(rf_node_unheeded(fixture.model, NULL));
    assert_null(rf_node_unheeded(fixture.model, facts));
    fixture_close(&fixture);
}

static void a_bridge_that_stays_and_a_smaller_disk_are_said(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    rf_autojson json_t *facts =
        json_pack("{s:{s:b}, s:{s:{s:I}}}", "uplink", "bridge", 1, "guests", "dc1", "disk", (json_int_t)80 << 30);
    rf_autofree char *said = rf_node_unheeded(fixture.model, facts);
    assert_string_equal(
        said, "network.bridges: the bridge over the uplink is not removed, because a mistake would disconnect the "
              "node; add it to the profile again, or remove it manually "
              "(/usr/share/doc/richtfest/docs/how-to/bridge-guests.md)\n"
              "guests[0].disk: dc1 keeps its disk of 85.9 GB, because disks are never shrunk; set 'disk: 81920 MiB'");
    fixture_close(&fixture);
}

/* Their passwords were generated and handed over, for accounts that nobody made. */
static void people_of_a_machine_in_a_directory(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    struct rf_node_guest *guest = &fixture.model->guests[0]; /* dc1, as if it were a member itself */
    for (size_t i = 0; i < guest->recipe->settings_count; i++)
        guest->recipe->settings[i].without_directory = strcmp(guest->recipe->settings[i].name, "users") == 0;
    size_t before, after;
    struct rf_secret *secrets = rf_secret_list(guest, &before);
    rf_secrets_free(secrets, before);
    assert_null(rf_node_unheeded(fixture.model, NULL));
    guest->directory = &fixture.model->guests[3];
    secrets = rf_secret_list(guest, &after);
    rf_secrets_free(secrets, after);
    assert_int_equal(after, before); /* without anna and bernd, but with the two that each member has */
    rf_autofree char *said = rf_node_unheeded(fixture.model, NULL);
    assert_string_equal(said, "guests[0].settings.users: ignored, because dc1 gets its accounts from domain controller "
                              "shop; remove this setting and add the users to the settings of shop");
    fixture_close(&fixture);
}

static void an_uplink_without_a_cable_is_none(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    fixture.profile->network.uplink.match_carrier = RF_NO;
    rf_autojson json_t *facts = json_object();
    rf_autofree char *said = rf_node_unheeded(fixture.model, facts);
    assert_non_null(said);
    assert_non_null(strstr(said, "network.uplink.match.carrier: `false` is ignored"));
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_has_it_all_is_silent),
        cmocka_unit_test(a_bridge_that_stays_and_a_smaller_disk_are_said),
        cmocka_unit_test(people_of_a_machine_in_a_directory),
        cmocka_unit_test(an_uplink_without_a_cable_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
