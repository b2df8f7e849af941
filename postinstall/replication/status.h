/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replication in `status`, and through it in alerts, metrics and the web page. */
#pragma once

#include "base/core/json.h"
#include "postinstall/model/node.h"

#include <time.h>

/* {"guests", "problems"} as in docs/reference/replication.md; NULL if this node takes no part in any replication.
 * Reads only local files. The caller owns it. */
json_t *rf_replication_status(const rf_node_model *model, time_t now);

/* That as lines for people; "" for NULL. The caller frees it. */
char *rf_replication_status_text(const json_t *status);
