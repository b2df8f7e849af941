/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds and checks a command without running it. */
#pragma once

#include "installer/cli/subcommand.h"

/* The command that argv (not empty) starts with, and in *ret_words the number of words of its name; or NULL. */
const struct rf_subcommand *rf_command_find(int argc, char **argv, int *ret_words);

/* The usage line without the options that take a value. The caller frees it. */
char *rf_command_arguments(const struct rf_subcommand *command);

/* RF_USAGE if an option is wrong, or if there are more arguments than the usage line has. argv[0] is its name. */
int rf_command_check(const struct rf_subcommand *command, int argc, char **argv, rf_error **err);
