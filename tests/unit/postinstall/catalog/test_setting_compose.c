/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The settings of the recipe `containers`: the compose file, and what `port` and `health_path` select. */
#include "base/core/memory.h"
#include "postinstall/catalog/recipe.h"
#include "tests/unit/unit.h"

#include <arpa/inet.h>

static void a_compose_file_needs_valid_yaml_with_services(void **state)
{
    (void)state;
    static const struct {
        const char *text, *mistake;
    } samples[] = {
        {"? [a]\n: b\nservices: {web: {}}\n", NULL},
        {"x: &all {web: {}}\nservices: *all\n", NULL},
        {"", "has no `services`"},
        {"- services\n", "has no `services`"},
        {"a: b\nservices: *unknown\n", "line 2"},
    };
    const struct rf_recipe_setting setting = {.type = &rf_setting_compose};
    for (size_t i = 0; i < RF_COUNT(samples); i++) {
        rf_autojson json_t *value = json_string(samples[i].text);
        rf_autofree char *mistake = rf_setting_wrong(&setting, value);
        assert_int_equal(mistake != NULL, samples[i].mistake != NULL);
        assert_true(!mistake || strstr(mistake, samples[i].mistake));
    }
}

static char *nested(size_t levels)
{
    char *text = rf_strdup("services: {}\nx: ");
    for (size_t i = 0; i < 2 * (levels - 1); i++)
        rf_append(&text, "%s", i < levels - 1 ? "[" : "]");
    return text;
}

static void nesting_is_limited(void **state)
{
    (void)state;
    const struct rf_recipe_setting setting = {.type = &rf_setting_compose};
    rf_autofree char *deepest = nested(64), *deeper = nested(65);
    rf_autojson json_t *good = json_string(deepest), *bad = json_string(deeper);
    rf_autofree char *none = rf_setting_wrong(&setting, good), *mistake = rf_setting_wrong(&setting, bad);
    assert_null(none);
    assert_non_null(mistake);
    assert_non_null(strstr(mistake, "64 levels"));
}

/* The socket does not listen, so connections to its port are refused. */
static int reserve_port(int fd)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    return ntohs(address.sin_port);
}

static void proxy_firewall_and_probes_follow_the_settings(void **state)
{
    (void)state;
    rf_autofd int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int port = reserve_port(fd);
    rf_autoproblems rf_problems problems = {0};
    rf_autorecipe rf_recipe *recipe = rf_recipe_load("postinstall/recipes", "containers", &problems);
    rf_autojson json_t *settings =
        json_pack("{s:s,s:i,s:s}", "host", "app.example", "port", port, "health_path", "/up");
    assert_non_null(recipe);
    rf_recipe_choose(recipe, settings);
    assert_int_equal(recipe->publish.port, port);
    assert_int_equal(recipe->ports[0].port, port);
    assert_int_equal(recipe->ports[0].last, port);

    const struct rf_recipe_probe *probe = &recipe->probes[recipe->probes_count - 2];
    const struct rf_probe_context context = {.address = "127.0.0.1", .settings = settings};
    rf_autofree char *words = NULL;
    assert_int_equal(probe->port, port);
    assert_int_equal(probe->ops->ask(probe, &context, &words), RF_HEALTH_WAITING);
    assert_non_null(strstr(words, "http://app.example/up"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_compose_file_needs_valid_yaml_with_services),
        cmocka_unit_test(nesting_is_limited),
        cmocka_unit_test(proxy_firewall_and_probes_follow_the_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
