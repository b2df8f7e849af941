// SPDX-License-Identifier: GPL-3.0-or-later
/* What a staff account may run. A command, and each of its options, is refused unless its row has `.staff`. */
#pragma once

#include "installer/cli/subcommand.h"
#include "profiles/schema/profile.h"

/* The effects that a viewer may have; an operator has them on any guest. */
#define RF_VIEWER_EFFECTS RF_READS_NODE

/* Fails with RF_BAD_MACHINE unless the role permits this command line. `argv[0]` is the last word of the name. */
int rf_role_check(const struct rf_staff *staff, const struct rf_subcommand *command, int argc, char **argv,
                  rf_error **err);
