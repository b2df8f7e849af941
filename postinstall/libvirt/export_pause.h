/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The moment for which an export pauses a running guest, and what follows if the export is killed in it. */
#pragma once

#include "postinstall/model/node.h"

#include <jansson.h>

/* rf_domain_clone_disks into the pool. SIGINT and SIGTERM wait until the guest runs again. */
int rf_export_clone(const rf_node_model *model, const char *name, const json_t *disks, int *ret_clones, rf_error **err);

/* Resumes and thaws the guests that a killed export has left paused. Needs no node lock. */
void rf_export_recover(const rf_node_model *model);
