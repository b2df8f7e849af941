/* SPDX-License-Identifier: GPL-3.0-or-later */
/* With an unreachable publisher. tests/lab/test_release_feed.py and the rehearsal have one that answers. */
#include "postinstall/operations/upgrade_release.h"
#include "tests/unit/postinstall/fixture.h"

#define NOWHERE "\"http://127.0.0.1:1/\""

static void assert_fallback(const char *installed, struct rf_upgrade_scope scope, const char *version, size_t apps)
{
    struct fixture fixture;
    fixture_open_with(&fixture, "  - {name: box, recipe: plain}\n", NULL, rf_runner_dry());
    fixture_write(
        &fixture, RF_ARTEFACTS_FILE,
        "{\"artefacts\": [{\"name\": \"plain\", \"version\": \"34.0.4\", \"url\": \"http://a\", \"sha256\": \"1\","
        "\"mirrors\": [\"http://c\"]},"
        "{\"name\": \"plain-tasks\", \"version\": \"0.18.1\", \"url\": \"http://b\", \"sha256\": \"2\"}]}",
        0644);
    fixture_write(&fixture, "/releases.json",
                  "{\"update_server\": " NOWHERE ", \"app_store\": " NOWHERE ", \"revocation_list\": " NOWHERE
                  ", \"php\": \"8.4.0\"}",
                  0644);
    struct rf_node_guest guest = fixture.model->guests[0];
    rf_recipe recipe = *guest.recipe;
    recipe.directory = fixture.root;
    guest.recipe = &recipe;
    rf_autofree char *caveat = NULL;
    rf_autojson json_t *has =
        json_pack("{s:s,s:{s:s,s:s}}", "version", installed, "apps", "tasks", "0.17.0", "own", "1.0");
    rf_autojson json_t *release = rf_upgrade_latest(&guest, has, scope, &caveat, NULL);
    assert_string_equal(rf_json_string(release, "version"), version);
    assert_int_equal(json_array_size(json_object_get(release, "apps")), apps);
    assert_int_equal(json_array_size(json_object_get(release, "mirrors")), rf_json_string(release, "url") != NULL);
    assert_non_null(strstr(caveat, "may be outdated"));
    fixture_close(&fixture);
}

static void the_pins_apply_up_to_one_major_release_ahead(void **state)
{
    (void)state;
    const struct rf_upgrade_scope all = {0};
    assert_fallback("33.0.8", all, "34.0.4", 1);
    assert_fallback("33.0.8", (struct rf_upgrade_scope){.same_major = true}, "33.0.8", 0);
    assert_fallback("33.0.8", (struct rf_upgrade_scope){.no_apps = true}, "34.0.4", 0);
    assert_fallback("32.0.1", all, "32.0.1", 0);
    assert_fallback("35.0.1", all, "35.0.1", 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_pins_apply_up_to_one_major_release_ahead)};
    return cmocka_run_group_tests_name("postinstall/upgrade_release", tests, NULL, NULL);
}
