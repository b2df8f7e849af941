/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disk space that the data array does not use, and whether the array can grow into it. Pure. */
#pragma once

#include "raid/disk/layout.h"

/* Bytes of the disk that neither the data array nor another partition uses; 0 below RF_LAYOUT_WORTH_SAYING. */
uint64_t rf_enlarge_unused(const rf_layout *layout, const struct rf_layout_disk *disk, const rf_machine *machine);

/* Why the data array cannot grow into larger partitions, as a static text; NULL if it can. */
const char *rf_enlarge_obstacle(const rf_layout *layout, const rf_machine *machine);
