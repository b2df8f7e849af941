/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * GRUB takes a member that md is still filling for a whole one (its mdraid1x_linux.c does not look at recovery_offset), and reads the mirror's
 * first member whatever disk it was started from. So no machine is restarted while array `system` fills a disk that has come in.
 */
#pragma once

#include "base/event.h"

/* Does it, or is it waiting for its turn to? `sysroot` is "" on a machine. Reads only. */
bool rf_fill_pending(const char *sysroot);

/* Blocks until it does not any more (minutes), with events of step `fill/system`; without any where there is nothing to wait for. md fills one
 * array of a disk at a time, so `data`, which may take a day, is held meanwhile; a kill leaves it so until the next run or start. RF_FAILED where
 * md has not come further for `patience` seconds. */
int rf_fill_wait(rf_events *events, const char *sysroot, unsigned patience, rf_error **err);

/* For the moment before reboot(2): md ends whatever it copies, and goes on from there at the next start. It would else copy on while the kernel shuts
 * the disks down, and take each error for a member's failure. Blocks for a moment. Best effort. */
void rf_fill_hold(const char *sysroot);
