/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/version.h"
#include "tests/unit/unit.h"

static void versions_are_ordered_by_number(void **state)
{
    (void)state;
    assert_true(rf_version_compare("6.10.0", "6.9.9") > 0);
    assert_true(rf_version_compare("24.0", "24.0.0-beta") > 0);
    assert_true(rf_version_compare("24.0.1-beta", "24.0.0") > 0);
    assert_int_equal(rf_version_compare("34.0.3.2", "34.0.3"), 0);
    assert_true(rf_version_is_final("34.0.3.2"));
    const char *const others[] = {NULL, "", "1.", ".1", "7.0.0-rc.1", "1.2.3.4.5", "12345678901", "1/2"};
    for (size_t i = 0; i < RF_COUNT(others); i++)
        assert_false(rf_version_is_final(others[i]));
}

static void a_range_has_inclusive_and_exclusive_ends(void **state)
{
    (void)state;
    assert_true(rf_version_in_range("8.4.0", "*"));
    assert_true(rf_version_in_range("8.4.0", ">=8.4.0 <8.5.0"));
    assert_false(rf_version_in_range("8.4.0", ">=8.1.0 <8.4.0"));
    assert_false(rf_version_in_range("8.4.0", "~8.4"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_are_ordered_by_number),
        cmocka_unit_test(a_range_has_inclusive_and_exclusive_ends),
    };
    return cmocka_run_group_tests_name("base/version", tests, NULL, NULL);
}
