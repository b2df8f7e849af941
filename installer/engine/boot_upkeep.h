/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Boot state that changes outside the plan: firmware loses its entries, and md finishes rebuilds on its own. */
#pragma once

#include "base/run/step.h"
#include "profiles/schema/profile.h"
#include "raid/inventory/machine.h"

/* Updates the GRUB masks (raid/disk/grub_mask.h) and, under UEFI, the boot entries of the node's first four disks.
 * Under a BIOS the installer restores their boot flag. A workstation's firmware (RF_ENV_OTHER) is left alone.
 * Failures are emitted as warnings: a read-only or full NVRAM must not fail an installation. */
void rf_boot_upkeep(struct rf_step_env *env, const rf_profile *profile, enum rf_environment environment);
