/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The first stage of `richtfest install`: checks the provider's system and replaces it with the live system. */
#pragma once

#include "installer/remote/remote.h"

#define RF_TAKEOVER_DIR "/run/richtfest-install" /* a tmpfs of its own, because /run is small and often noexec */
#define RF_TAKEOVER_KERNEL RF_TAKEOVER_DIR "/vmlinuz"
#define RF_TAKEOVER_INITRD RF_TAKEOVER_DIR "/initrd.img"

/* Checks the server, has the plan confirmed and starts kexec. Writes to none of the server's disks. After a failure or
 * with --dry-run, the provider's system keeps running. */
int rf_takeover(struct rf_remote *remote, rf_error **err);

/* Turns the provider system's inventory into the live system's: nothing is mounted or assembled there, and KVM is
 * expected if the CPU supports it. Pure. */
void rf_takeover_predict(rf_machine *machine, bool cpu_virtualizes);
