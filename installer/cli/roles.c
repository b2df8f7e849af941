// SPDX-License-Identifier: GPL-3.0-or-later
#include "installer/cli/roles.h"

#include "installer/cli/frame.h"

#define OPERATOR_EFFECTS (RF_VIEWER_EFFECTS | RF_READS_GUEST | RF_CHANGES_POWER | RF_CHANGES_GUEST | RF_CHANGES_BACKUPS)

static int check_guests(const struct rf_staff *staff, char *const *words, int count, rf_error **err)
{
    if (!count)
        return rf_fail(err, RF_BAD_MACHINE, "an operator must name a guest");
    for (int i = 0; i < count; i++)
        if (!rf_staff_operates(staff, words[i]))
            return rf_fail(err, RF_BAD_MACHINE, "%s is not an operator of the guest '%s'", staff->name, words[i]);
    return 0;
}

int rf_role_check(const struct rf_staff *staff, const struct rf_subcommand *command, int argc, char **argv,
                  rf_error **err)
{
    const char *role = rf_staff_role(staff);
    if (command->staff == RF_STAFF_NEVER || command->verbatim)
        return rf_fail(err, RF_BAD_MACHINE, "the role %s may not run '%s'", role, command->name);
    rf_autofree char **copy = rf_options_copy(argc, argv);
    char **words;
    const int count = rf_options_parse(command->options, argc, copy, NULL, &words, err);
    if (count < 0)
        return -1;
    const char *option = rf_options_scan(command->options, argc, argv).admin_only;
    if (option)
        return rf_fail(err, RF_BAD_MACHINE, "the role %s may not use --%s", role, option);
    const unsigned effects = rf_command_effects(command, argc, argv);
    if (!(effects & ~RF_VIEWER_EFFECTS))
        return 0;
    if (staff->role != RF_ROLE_OPERATOR || command->staff == RF_STAFF_NODE || (effects & ~OPERATOR_EFFECTS))
        return rf_fail(err, RF_BAD_MACHINE, "the role %s may not run '%s'", role, command->name);
    return check_guests(staff, words, command->staff == RF_STAFF_GUEST && count ? 1 : count, err);
}
