/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Prints the status of an import, as the file server's `import` hook reports it. */
#pragma once

#include <jansson.h>

/* On standard error: one line that is redrawn on a terminal, and otherwise a new one every half minute. */
void rf_drive_print_progress(const json_t *status);

/* The accounts, findings and totals, on standard output. */
void rf_drive_print_report(const json_t *status);

/* A line for each of a list of {kind, message, path}. */
void rf_drive_print_findings(const json_t *findings);
