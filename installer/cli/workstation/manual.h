/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Manual pages and shell completion, generated from the command table. Hidden commands are left out. */
#pragma once

#include "base/core/error.h"

/* Writes richtfest.1 and one richtfest-COMMAND.1 per command into `directory`. */
int rf_manual_write(const char *directory, rf_error **err);

/* The completion scripts. The caller frees them. */
char *rf_completion_bash(void);
char *rf_completion_zsh(void);

/* The text of docs/reference/commands.md. The caller frees it. */
char *rf_command_reference(void);
