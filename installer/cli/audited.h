/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Logs a node's commands. Every command counts as a change unless it is known to only read. */
#pragma once

#include "installer/cli/subcommand.h"

/* Runs the command and returns its exit status. On a node, the audit log gets its start, and its failure. */
int rf_run_audited(const struct rf_subcommand *command, int argc, char **argv);
