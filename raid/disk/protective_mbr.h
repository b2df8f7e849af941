/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a BIOS needs in the first sector of a GPT disk. Both functions take the open disk, flush, and are repeatable. */
#pragma once

#include "base/core/error.h"

/* If there is no boot code yet, writes code that returns to the BIOS, which then tries its next boot device. A BIOS
 * would otherwise execute the empty sector and hang. */
int rf_mbr_skip_boot(int fd, rf_error **err);

/* Adds an empty partition record with the boot flag, for BIOSes that skip disks without one. The protective record
 * stays unflagged: UEFI firmware built on older EDK II ignores the GPT otherwise. A record in use is left alone. */
int rf_mbr_add_boot_flag(int fd, rf_error **err);
