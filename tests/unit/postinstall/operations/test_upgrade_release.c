/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which releases `guest upgrade` chooses. tests/lab/test_release_feed.py has the signatures' refusals. */
#include "postinstall/operations/upgrade_release.h"
#include "tests/unit/base/receiver.h"
#include "tests/unit/postinstall/fixture.h"
#include "tests/unit/publisher.h"

#define NOWHERE "http://127.0.0.1:1/"
#define ANSWER "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
#define OFFER(version)                                                                                                 \
    ANSWER "<nextcloud><version>" version "</version><url>http://d</url><signature>" SIGNATURE                         \
           "</signature></nextcloud>"

/* The ISO pins 34.0.4. Without a `publisher`, the recipe follows none, and is vulnerable before 35. */
static json_t *latest(const char *publisher, const char *installed, struct rf_upgrade_scope scope, char **ret_caveat)
{
    struct fixture fixture;
    fixture_open_with(&fixture, "  - {name: box, recipe: plain}\n", NULL, rf_runner_dry());
    fixture_write(
        &fixture, RF_ARTEFACTS_FILE,
        "{\"artefacts\": [{\"name\": \"plain\", \"version\": \"34.0.4\", \"url\": \"http://a\", \"sha256\": \"1\","
        "\"mirrors\": [\"http://c\"]},"
        "{\"name\": \"plain-tasks\", \"version\": \"0.18.1\", \"url\": \"http://b\", \"sha256\": \"2\","
        "\"strip\": 0}]}",
        0644);
    rf_autofree char *key = NULL;
    rf_autojson json_t *settings = json_pack("{s:s?,s:s?,s:s?,s:s}", "update_server", publisher, "app_store", publisher,
                                             "revocation_list", publisher, "php", "8.4.0");
    rf_autofree char *text = rf_json_text(settings);
    assert_int_equal(rf_read_file(KEY, 1 << 16, &key, NULL, NULL), 0);
    fixture_write(&fixture, "/release-key.pem", key, 0644);
    if (publisher)
        fixture_write(&fixture, "/releases.json", text, 0644);
    struct rf_node_guest guest = fixture.model->guests[0];
    rf_recipe recipe = *guest.recipe;
    recipe.directory = fixture.root;
    recipe.publish.fixed_in = publisher ? NULL : (char *)"35";
    guest.recipe = &recipe;
    rf_autojson json_t *has =
        json_pack("{s:s,s:{s:s,s:s}}", "version", installed, "apps", "tasks", "0.17.0", "own", "1.0");
    json_t *release = rf_upgrade_latest(&guest, has, scope, ret_caveat, NULL);
    fixture_close(&fixture);
    return release;
}

static json_t *latest_with(const char *const *answers, const char *installed, char **ret_caveat)
{
    struct receiver publisher;
    receiver_answer(&publisher, answers);
    rf_autofree char *url = rf_format("http://127.0.0.1:%u/", publisher.port);
    json_t *release = latest(url, installed, (struct rf_upgrade_scope){.no_apps = !answers[1]}, ret_caveat);
    receiver_close(&publisher);
    return release;
}

static void assert_fallback(const char *installed, struct rf_upgrade_scope scope, const char *version, size_t apps)
{
    rf_autofree char *caveat = NULL;
    rf_autojson json_t *release = latest(NOWHERE, installed, scope, &caveat);
    assert_string_equal(rf_json_string(release, "version"), version);
    assert_int_equal(json_array_size(json_object_get(release, "apps")), apps);
    assert_int_equal(json_array_size(json_object_get(release, "mirrors")), rf_json_string(release, "url") != NULL);
    assert_non_null(strstr(caveat, "may be outdated"));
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

static void a_pin_that_is_newer_than_the_offer_is_used(void **state)
{
    (void)state;
    const char *const answers[] = {OFFER("34.0.3"), NULL};
    rf_autofree char *caveat = NULL;
    rf_autojson json_t *release = latest_with(answers, "34.0.1", &caveat);
    assert_string_equal(rf_json_string(release, "url") ?: "", "http://a");
    assert_null(latest_with(answers, "34.0.4", &caveat));
}

static void installed_apps_that_the_store_does_not_confirm_are_named(void **state)
{
    (void)state;
    const char *const answers[] = {OFFER("34.0.4"),
                                   ANSWER "[{\"id\": \"tasks\", \"releases\": [{\"version\": \"0.17.0\"}]}]",
                                   ANSWER "revocation list", NULL};
    rf_autofree char *caveat = NULL;
    rf_autojson json_t *release = latest_with(answers, "34.0.4", &caveat);
    assert_string_equal(rf_json_string(release, "version"), "34.0.4");
    assert_non_null(strstr(caveat ?: "", "release 0.17.0 of the app tasks is refused"));
    assert_non_null(strstr(caveat, "the app store has no release of own for"));
}

static void a_vulnerable_result_is_named(void **state)
{
    (void)state;
    rf_autofree char *caveat = NULL, *none = NULL;
    json_decref(latest(NULL, "34.0.1", (struct rf_upgrade_scope){0}, &caveat));
    assert_non_null(strstr(caveat ?: "", "34.0.4 has known vulnerabilities"));
    json_decref(latest(NULL, "35.0.1", (struct rf_upgrade_scope){0}, &none));
    assert_null(none);
}

static void without_a_publisher_the_pinned_apps_are_offered(void **state)
{
    (void)state;
    rf_autofree char *caveat = NULL;
    rf_autojson json_t *all = latest(NULL, "35.0.1", (struct rf_upgrade_scope){0}, &caveat);
    rf_autojson json_t *alone = latest(NULL, "35.0.1", (struct rf_upgrade_scope){.no_apps = true}, &caveat);
    const json_t *apps = json_object_get(all, "apps");
    assert_int_equal(json_array_size(apps), 1);
    assert_int_equal(rf_json_integer(rf_json_find(apps, "name", "tasks"), "strip", 1), 0);
    assert_null(json_object_get(alone, "apps"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_pins_apply_up_to_one_major_release_ahead),
        cmocka_unit_test(a_pin_that_is_newer_than_the_offer_is_used),
        cmocka_unit_test(installed_apps_that_the_store_does_not_confirm_are_named),
        cmocka_unit_test(a_vulnerable_result_is_named),
        cmocka_unit_test(without_a_publisher_the_pinned_apps_are_offered),
    };
    return cmocka_run_group_tests_name("postinstall/upgrade_release", tests, NULL, NULL);
}
