/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes values in a YAML text, and keeps its comments and every other byte. */
#pragma once

#include "base/core/error.h"
#include "profiles/yaml/node.h"

/* `text`, a mapping in UTF-8, with the fewest changes after which it reads as `wanted`. Fails with RF_BAD_PROFILE and
 * the line if that is impossible, as within an anchor, whose aliases would change too. Pure. The result may hold
 * tokens; free it with rf_free_secret. */
char *rf_yaml_rewrite(const char *text, const rf_node *wanted, rf_error **err);
