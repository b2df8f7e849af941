/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the commands' --json options share. */
#pragma once

#include "base/core/json.h"
#include "base/core/problem.h"

/* Prints the document on standard output and drops the reference. */
void rf_print_json(json_t *json);

/* A JSON string, or null for NULL. If the text is not UTF-8, its non-ASCII bytes become "?". */
json_t *rf_json_lossy(const char *text);

/* [{"file", "line", "column", "key", "message"}, …] sorted by position; null stands for what a problem lacks. */
json_t *rf_problems_json(const rf_problems *problems);

/* Adds an error as a problem without a position. */
void rf_problem_from_error(rf_problems *problems, const rf_error *error);
