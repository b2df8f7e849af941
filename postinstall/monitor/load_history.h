// SPDX-License-Identifier: GPL-3.0-or-later
/* The stored points of postinstall/monitor/load.h: all of the last day, and hourly averages of the last month. */
#pragma once

#include "postinstall/model/node.h"

#define RF_LOAD_HOURS_MAX (31 * 24)

/* Stores the point since this boot's previous sample, and removes the oldest ones. */
int rf_load_record(const rf_node_model *model, const json_t *sample, rf_error **err);

/* The points of the `hours` before `now`, oldest first; for more than a day, the hourly averages. With a `guest`, the
 * other guests are left out. The caller owns the array, which is never NULL. */
json_t *rf_load_history(const rf_node_model *model, time_t now, unsigned hours, const char *guest);
