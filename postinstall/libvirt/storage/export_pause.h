/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The moment for which an export or rollback pauses a running guest, and what follows if it is killed then. */
#pragma once

#include "postinstall/model/node.h"

#include <jansson.h>

/* rf_domain_clone_disks into the pool. SIGINT and SIGTERM wait until the guest runs again. */
int rf_export_clone(const rf_node_model *model, const char *name, const json_t *disks, int *ret_clones, rf_error **err);

/* Pauses the guest if it runs, so that it writes nothing between the undo snapshot and the rollback. */
int rf_rollback_pause(const rf_node_model *model, const char *name, rf_error **err);

/* Ends that pause, and returns whether there was one: with `resume` after a failure, and without it once the guest is
 * rolled back. */
bool rf_rollback_pause_end(const rf_node_model *model, const char *name, bool resume);

/* Resumes and thaws the guests that a killed export or rollback has left paused. Needs no node lock. */
void rf_export_recover(const rf_node_model *model);
