/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Logs a node's commands. All are logged except those whose effects are harmless. */
#pragma once

#include "installer/cli/subcommand.h"

/* Runs the command and returns its exit status. On a node, the audit log gets its start, and its failure. */
int rf_run_audited(const struct rf_subcommand *command, int argc, char **argv);

/* The command line as the audit log shows it, without secrets. The caller frees it. */
char *rf_audited_line(const struct rf_subcommand *command, int argc, char **argv);
