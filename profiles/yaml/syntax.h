/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Explains a syntax error by what a person most likely typed or pasted. Only yaml.c includes this. */
#pragma once

#include "base/core/problem.h"

#include <yaml.h>

/* Adds one problem for a parser that has failed on `text`. */
void rf_syntax_problem(const yaml_parser_t *parser, const char *name, const char *text, rf_problems *problems);
