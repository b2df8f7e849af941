/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/file.h"
#include "installer/boot/bios_core.h"
#include "tests/unit/unit.h"

static void it_is_made_once_and_leaves_nothing(void **state)
{
    (void)state;
    rf_autofree char *directory = rf_format("%s/once", unit_scratch());
    rf_autorunner rf_runner *runner = rf_runner_fault(rf_runner_dry(), 2, 1);
    rf_bios_core *core = rf_bios_core_new(directory);
    assert_false(rf_exists(directory));
    const char *path = rf_bios_core_path(core, runner, "true\n", NULL);
    assert_non_null(path);
    assert_int_equal(rf_write_file(path, "core", 4, 0600, NULL), 0);
    assert_ptr_equal(rf_bios_core_path(core, runner, "true\n", NULL), path);
    rf_bios_core_free(core);
    assert_int_equal(rmdir(directory), 0);
}

static void one_that_failed_is_not_used(void **state)
{
    (void)state;
    rf_autorunner rf_runner *runner = rf_runner_fault(rf_runner_fault(rf_runner_dry(), 1, 1), 1, 1);
    rf_bios_core *core = rf_bios_core_new(unit_scratch());
    rf_error *error = NULL;
    assert_null(rf_bios_core_path(core, runner, "true\n", &error));
    assert_error_has(error, "grub-mkimage");
    assert_null(rf_bios_core_path(core, runner, "true\n", NULL));
    assert_non_null(rf_bios_core_path(core, runner, "true\n", NULL));
    rf_bios_core_free(core);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_is_made_once_and_leaves_nothing),
                                       cmocka_unit_test(one_that_failed_is_not_used)};
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
