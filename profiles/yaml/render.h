/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Single values as YAML text, in the layout that people write. The caller frees every result. */
#pragma once

#include "profiles/yaml/node.h"

/* On one line. `flow`: it stands within brackets. `quote` is the quotation mark that a single value gets, or 0 if it
 * is quoted only as needed. */
char *rf_render_inline(const rf_node *value, bool flow, char quote);

/* With its key, if it has one, for a collection in brackets. */
char *rf_render_flow_entry(const rf_node *entry);

/* What follows the colon of a key that is indented by `indent`: a space and the value, or further lines. */
char *rf_render_value(const rf_node *value, size_t indent);

/* "KEY: VALUE" or "- VALUE", after a line break and `indent` spaces. `compact` keeps a list's entry on one line. */
char *rf_render_block_entry(const rf_node *entry, size_t indent, bool compact);
