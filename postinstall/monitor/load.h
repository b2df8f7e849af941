/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * CPU, memory, disk and network load of the node and its running guests.
 *
 * A sample holds counters: {"time", "clock", "node": COUNTERS, "guests": rf_domain_counters}. A point holds the
 * averages between two samples: {"time", "node": LOAD, "guests": {NAME: LOAD}}. LOAD is {"cpu": percent of all its
 * cores, "memory", "memory_total"}, and for guests also "read", "written", "received" and "sent" in bytes per second.
 */
#pragma once

#include "postinstall/model/node.h"

#define RF_LOAD_POINTS 480 /* a day, at one point every three minutes */

/* The caller owns it; NULL and *err on failure. */
json_t *rf_load_sample(const rf_node_model *model, rf_error **err);

/* Leaves out guests that were started between the samples. The caller owns it. Pure. */
json_t *rf_load_point(const json_t *before, const json_t *after);

/* Adds the point since the previously recorded sample to the history, which lasts until the node reboots. */
int rf_load_record(const rf_node_model *model, const json_t *sample, rf_error **err);

/* The recorded points, oldest first. The caller owns the array; never NULL. */
json_t *rf_load_history(const rf_node_model *model);
