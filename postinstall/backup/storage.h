/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the storage behind a repository protects against. */
#pragma once

#include "postinstall/model/node.h"

/* Whether `path`, or the nearest directory above it that exists, is on one of the node's own file systems. */
bool rf_storage_on_node(const rf_node_model *model, const char *path);

/* 1 if the server refuses to delete snapshots, 0 if the node can delete them, -1 if that is unknown. Asks a REST
 * server to delete a snapshot that cannot exist. */
int rf_storage_append_only(const rf_node_model *model);
