/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a compose file must not contain to run in Docker Swarm. The guest checks again, with the variables filled in. */
#pragma once

#include <jansson.h>

/* One message for each service that builds an image, or whose data would stay behind if its task moved to another
 * guest. Empty for invalid YAML. The caller owns the array. */
json_t *rf_stack_mistakes(const char *text);
