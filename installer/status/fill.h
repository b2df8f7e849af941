/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The installer waits for a rebuild of the system array before it reboots: the new disk then boots on its own, even if
 * the installed release is too old to remove its GRUB mask (raid/disk/grub_mask.h).
 */
#pragma once

#include "base/run/event.h"

/* Does it, or is it waiting for its turn to? `sysroot` is "" on a machine. Reads only. */
bool rf_fill_pending(const char *sysroot);

/* Blocks until it does not any more (minutes), with events of step `fill/system`; without any where there is nothing to wait for. md fills one
 * array of a disk at a time, so `data`, which may take a day, is held meanwhile; a kill leaves it so until the next run or start. RF_FAILED where
 * md has not come further for `patience` seconds. */
int rf_fill_wait(rf_events *events, const char *sysroot, unsigned patience, rf_error **err);

/* For the moment before reboot(2): md ends whatever it copies, and goes on from there at the next start. It would else copy on while the kernel shuts
 * the disks down, and take each error for a member's failure. Blocks for a moment. Best effort. */
void rf_fill_hold(const char *sysroot);
