/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/run/child.h"
#include "base/run/command.h"
#include "tests/unit/unit.h"

static void a_fed_program_runs_until_its_input_ends(void **state)
{
    (void)state;
    rf_autochild struct rf_child child = {0};
    assert_int_equal(rf_child_start(&(struct rf_child_command){.argv = RF_ARGV("cat"), .feed = true}, &child, NULL), 0);
    assert_int_equal(write(child.in, "text", 4), 4);
    assert_false(rf_child_wait(&child, 0));
    close(child.in);
    child.in = -1;
    assert_true(rf_child_wait(&child, -1));
    rf_autofree char *out = rf_child_text(child.out);
    assert_string_equal(out, "text");
    assert_int_equal(child.status, 0);
}

static void inherited_variables_can_be_withheld(void **state)
{
    (void)state;
    rf_autochild struct rf_child child = {0};
    const struct rf_child_command command = {
        .argv = RF_ARGV("printenv", "TOOL_A", "TOOL_B"), .env = RF_ARGV("TOOL_B=given"), .without = "TOOL_"};
    setenv("TOOL_A", "inherited", 1);
    assert_int_equal(rf_child_start(&command, &child, NULL), 0);
    assert_true(rf_child_wait(&child, -1));
    rf_autofree char *out = rf_child_text(child.out);
    assert_string_equal(out, "given\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_fed_program_runs_until_its_input_ends),
                                       cmocka_unit_test(inherited_variables_can_be_withheld)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
