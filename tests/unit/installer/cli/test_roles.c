// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/cli/roles.h"
#include "tests/unit/unit.h"

static const struct rf_staff otto = {(char *)"otto", RF_ROLE_OPERATOR, (char *[]){(char *)"crm"}, 1};

static int check(const struct rf_subcommand *command, const char *option)
{
    char *argv[] = {(char *)"new", (char *)"crm", (char *)option, NULL};
    return rf_role_check(&otto, command, option ? 3 : 2, argv, NULL);
}

static void a_new_command_or_option_is_refused(void **state)
{
    (void)state;
    struct rf_subcommand command = {
        .name = "guest new", .effects = RF_READS_NODE, RF_OPTIONS_OF(char, {.name = "more", .offset = RF_NO_MEMBER})};
    assert_int_equal(check(&command, NULL), -1);
    command.staff = RF_STAFF_GUEST;
    assert_int_equal(check(&command, NULL), 0);
    assert_int_equal(check(&command, "--more"), -1);
}

static void a_grant_does_not_cover_dangerous_effects(void **state)
{
    (void)state;
    static const unsigned effects[] = {RF_REVEALS_SECRETS, RF_USES_FILES,    RF_GIVES_ROOT,      RF_CHANGES_NODE,
                                       RF_DESTROYS_DATA,   RF_CHANGES_USERS, RF_CHANGES_CLUSTER, RF_SENDS_MESSAGES};
    for (size_t i = 0; i < RF_COUNT(effects); i++)
        assert_int_equal(
            check(&(struct rf_subcommand){.name = "new", .staff = RF_STAFF_GUEST, .effects = effects[i]}, NULL), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_command_or_option_is_refused),
        cmocka_unit_test(a_grant_does_not_cover_dangerous_effects),
    };
    return cmocka_run_group_tests_name("installer/cli/roles", tests, NULL, NULL);
}
