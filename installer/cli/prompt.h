/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Answers and secrets that a person types or scans. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/* A line of standard input without its end, empty where none came; the caller frees it by rf_free_secret. At a terminal `prompt` is written to standard
 * error, and what is typed is not shown. Blocks until the line is there. A signal that ends the process (Ctrl-C) does so when the terminal is as it was. */
char *rf_ask_secret(const char *prompt);

/* Prints `text` as a QR code for a terminal. */
int rf_print_qr_code(rf_runner *runner, const char *text, rf_error **err);

/* Adds "qr": the rows of the code without its margin, with "1" for a dark module and "0" for a light one. */
int rf_add_qr_code(rf_runner *runner, json_t *document, const char *text, rf_error **err);

/* Prints the question, and returns the answer's first word: empty if none comes in time. The caller frees it. */
char *rf_ask(const char *question, unsigned seconds);
