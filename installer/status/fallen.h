/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is wrong with arrays, as sentences for the run's events: members that md threw out while it was written to, or that could not be written
 * everywhere (an installation goes on), and arrays that can't run. */
#pragma once

#include "raid/inventory/machine.h"

/* A sentence for each such member below `sysroot` ("" on a real machine), a line each, with the disk's serial where `machine` knows it; NULL where
 * there is none. The caller frees it. Reads /sys only; may be repeated. */
char *rf_fallen_text(const char *sysroot, const rf_machine *machine);

/* A sentence for each array that does not run, a line each, with the members that are there: too few, enough after a power cut that the kernel leaves
 * to a person (rf_superblock_unclean), or apart (rf_superblock_split), and then what to do. NULL where all run. The caller frees it. Reads /sys and superblocks; may be repeated. */
char *rf_stopped_text(const char *sysroot);
