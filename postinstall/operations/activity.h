/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Operations on guests in `status`, and through it in alerts. */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/node.h"

#include <time.h>

/* {"guests": [{"name", "operation", "state", "message"}], "problems"} as in docs/reference/operations.md, and the
 * problems of disk images as "damaged"; NULL if there is nothing to show. Reads only local files. The caller
 * owns it. */
json_t *rf_activity_status(const rf_node_model *model, time_t now);

/* That as lines for people; "" for NULL. The caller frees it. */
char *rf_activity_text(const json_t *status);
