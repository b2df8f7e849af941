/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Resolves a profile's `include`. docs/how-to/fleet.md states the merge rules. */
#pragma once

#include "base/core/problem.h"
#include "profiles/yaml/node.h"

#define RF_INCLUDE_KEY "include"
/* A line of the nth included file is stored as n * RF_INCLUDE_LINES + line. No file can have that many. */
#define RF_INCLUDE_LINES (1U << 21)

struct rf_included {
    char **files;
    size_t count;
};

void rf_included_clear(struct rf_included *included);

/* Merges the files that `root`, the document in `path`, includes into it. Each has at most `max` bytes. Returns false
 * after adding a problem. */
bool rf_include_resolve(rf_node *root, const char *path, size_t max, struct rf_included *included,
                        rf_problems *problems);

/* Gives the problems from index `first` on the name and line of the included file that they are in. */
void rf_include_locate(const struct rf_included *included, rf_problems *problems, size_t first);
