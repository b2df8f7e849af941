/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/builder/iso_size.h"
#include "tests/unit/unit.h"

static void only_a_large_one_is_said(void **state)
{
    (void)state;
    rf_autofree char *directory = unit_directory(), *iso = rf_format("%s/x.iso", directory);
    assert_null(rf_iso_size_note(iso, RF_ISO_MOST));
    assert_int_equal(rf_write_file(iso, "", 0, 0644, NULL), 0);
    assert_int_equal(truncate(iso, (off_t)RF_ISO_MOST), 0);
    assert_null(rf_iso_size_note(iso, RF_ISO_MOST));
    assert_int_equal(truncate(iso, 4120000000), 0);
    rf_autofree char *note = rf_iso_size_note(iso, RF_ISO_MOST);
    rf_remove_tree(directory, NULL);
    assert_non_null(note);
    assert_non_null(strstr(note, "x.iso is 4.12 GB, more than 4.00 GB: "));
    assert_non_null(strstr(note, "`--recipe NAME,NAME`"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_large_one_is_said)};
    return cmocka_run_group_tests_name("image/iso_size", tests, NULL, NULL);
}
