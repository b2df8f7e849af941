/* SPDX-License-Identifier: GPL-3.0-or-later */
/* YAML text to a tree (libyaml): one document, bounded in every direction, with aliases expanded and without tags. */
#pragma once

#include "base/core/problem.h"
#include "profiles/yaml/node.h"

#define RF_YAML_DEPTH_MAX 16 /* lists and mappings inside each other; a profile needs 5 and guests' settings a few */
#define RF_YAML_CHILDREN_MAX 1000 /* entries of one list or mapping */

/* What all aliases of a document may add to it. */
#define RF_YAML_ALIAS_VALUES_MAX 100000
#define RF_YAML_ALIAS_BYTES_MAX (1U << 20)

/* Reads `size` bytes of UTF-8 or marked UTF-16 (the caller bounds them); `name` is what messages call the text. NULL where it
 * is no such document, with one problem at its position. Pure. */
rf_node *rf_yaml_read(const char *name, const char *text, size_t size, rf_problems *problems);
