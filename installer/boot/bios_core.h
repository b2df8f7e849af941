/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * GRUB's core image for BIOS. It is the same for all disks of a node, and compressing it takes longer than everything else that makes a disk
 * bootable: so it is made once for all that a run writes and reads back.
 */
#pragma once

#include "base/run/command.h"

typedef struct rf_bios_core rf_bios_core;

#define RF_GRUB_PC "/usr/lib/grub/i386-pc"

/* One that is not made yet, and will lie in `directory` (copied). No I/O. */
rf_bios_core *rf_bios_core_new(const char *directory);

/* Removes its files, too. Takes NULL. */
void rf_bios_core_free(rf_bios_core *core);

/* Where it lies, borrowed; made by the first call that succeeds, from the packages of the root that runs and with `config` as its first
 * commands. NULL and *err where grub-mkimage fails; the next call tries again. Blocks; may be called from several threads. A kill leaves
 * two small files that nobody reads. */
const char *rf_bios_core_path(rf_bios_core *core, rf_runner *runner, const char *config, rf_error **err);
