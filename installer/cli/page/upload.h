// SPDX-License-Identifier: GPL-3.0-or-later
/* Receives the web page's uploads from standard input. */
#pragma once

#include "base/core/json.h"
#include "installer/cli/page/transfer.h"
#include "postinstall/model/node.h"

/* Opens `transfer` and stores `files`, an array of {"name", "size"}, whose bytes follow each other. Names and space are
 * checked first. Prints a progress event for each MiB, by which the sender limits what it has in flight. */
int rf_upload_receive(const rf_node_model *model, const json_t *files, struct rf_transfer *transfer, rf_error **err);
