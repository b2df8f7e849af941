/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/age.h"
#include "tests/unit/unit.h"

#define SECRET "the only one"

/* Who has the key reads it, nobody else can, and the list of recipients does not stay. */
static void for_who_has_the_key(void **state)
{
    (void)state;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *identity = rf_format("%s/key", unit_scratch()), *public = rf_format("%s.pub", identity);
    rf_autofree char *directory = rf_format("%s/run", unit_scratch()), *recipients = NULL, *armored = NULL;
    assert_int_equal(rf_run_argv(runner, RF_ARGV("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", identity), NULL),
                     0);
    assert_int_equal(rf_read_file(public, 4096, &recipients, NULL, NULL), 0);
    assert_int_equal(rf_age_encrypt(runner, directory, recipients, SECRET, &armored, NULL), 0);
    assert_null(strstr(armored, SECRET));
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {
        .argv = RF_ARGV("age", "--decrypt", "--identity", identity), .input = armored, .input_size = strlen(armored)};
    assert_int_equal(rf_run(runner, &command, &result, NULL), 0);
    assert_string_equal(result.out, SECRET);
    assert_int_equal(rmdir(directory), 0); /* it is empty */
}

static void for_nobody(void **state)
{
    (void)state;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *armored = NULL;
    rf_error *error = NULL;
    assert_int_equal(rf_age_encrypt(runner, unit_scratch(), "no key\n", SECRET, &armored, &error), -1);
    assert_error_has(error, "cannot encrypt to the admins' keys");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(for_who_has_the_key), cmocka_unit_test(for_nobody)};
    return cmocka_run_group_tests(tests, unit_scratch_open, unit_scratch_close);
}
