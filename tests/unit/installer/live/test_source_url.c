/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/source_url.h"
#include "tests/unit/unit.h"

static void assert_expands(const char *url, const rf_machine *machine, const char *expected)
{
    rf_autofree char *expanded = NULL;
    assert_int_equal(rf_source_url_expand(url, machine, &expanded, NULL), 0);
    assert_string_equal(expanded, expected);
}

static void firmware_values_cannot_change_the_urls_structure(void **state)
{
    (void)state;
    const rf_machine machine = {.dmi_serial = "A 1/{uuid}?#%\xe4", .dmi_uuid = "4c4c-42"};
    assert_expands("http://h/{serial}/{uuid}?u={uuid}&{x}", &machine,
                   "http://h/A%201%2F%7Buuid%7D%3F%23%25%E4/4c4c-42?u=4c4c-42&{x}");
}

static void the_default_route_chooses_the_mac_and_then_the_link(void **state)
{
    (void)state;
    struct rf_nic nics[] = {{.name = "a", .mac = "02:00:00:00:00:0a"},
                            {.name = "b", .mac = "02:00:00:00:00:0b", .carrier = true},
                            {.name = "c", .mac = "02:00:00:00:00:0c", .carrier = true}};
    rf_machine machine = {.nics = nics, .nics_count = RF_COUNT(nics)};
    assert_expands("http://h/{mac}", &machine, "http://h/02:00:00:00:00:0b");
    rf_autojson json_t *network =
        json_pack("{s:[{s:s,s:s}]}", "default_routes", "interface", "c", "gateway", "fe80::1");
    machine.network = network;
    assert_expands("http://h/{mac}", &machine, "http://h/02:00:00:00:00:0c");
}

static void a_missing_value_is_an_error(void **state)
{
    (void)state;
    char *url = NULL;
    rf_error *error = NULL;
    assert_int_equal(rf_source_url_expand("http://h/{serial}", &(rf_machine){0}, &url, &error), -1);
    assert_error_has(error, "no serial number");
}

static void the_signature_is_beside_the_profile(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"https://h/p.yaml", "https://h/p.yaml.sig"},
                                          {"https://h/p?a=/b#c", "https://h/p.sig?a=/b#c"},
                                          {"https://h", "https://h/.sig"},
                                          {"https://h?a=/b", "https://h/.sig?a=/b"}};
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autofree char *url = rf_source_url_signature(rows[i][0]);
        assert_string_equal(url, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(firmware_values_cannot_change_the_urls_structure),
        cmocka_unit_test(the_default_route_chooses_the_mac_and_then_the_link),
        cmocka_unit_test(a_missing_value_is_an_error),
        cmocka_unit_test(the_signature_is_beside_the_profile),
    };
    return cmocka_run_group_tests_name("installer/source_url", tests, NULL, NULL);
}
