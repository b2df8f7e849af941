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

/* The caller owns it; NULL and *err on failure. */
json_t *rf_load_sample(const rf_node_model *model, rf_error **err);

/* Leaves out guests that were started between the samples. The caller owns it. Pure. */
json_t *rf_load_point(const json_t *before, const json_t *after);

/* One point with the averages of these, at the time of the last. The caller owns it. Pure. */
json_t *rf_load_average(const json_t *points);
