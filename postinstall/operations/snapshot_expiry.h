/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Removes old automatic snapshots, each of which pins a memory image and every disk block overwritten since. */
#pragma once

#include "base/run/step.h"
#include "postinstall/model/node.h"

#include <time.h>

/* Removes at most one snapshot per guest, because the guest is paused meanwhile. Skips guests whose claim is not
 * free, and logs what it removes. The caller holds the node's lock. */
void rf_snapshots_expire(const rf_node_model *model, rf_runner *runner, time_t now);
