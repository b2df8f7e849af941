/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A tree to YAML text. */
#pragma once

#include "profiles/yaml/node.h"

/* Block style, without comments. Quoted values stay quoted, and reading and emitting the text again reproduces it.
 * The caller frees it. */
char *rf_yaml_emit(const rf_node *root);
