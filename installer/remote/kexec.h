/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replaces the running system with another kernel. Needs no kexec-tools if the kernel has kexec_file_load(2). */
#pragma once

#include "base/run/command.h"

/* Loads the kernel and unloads it again. RF_BAD_MACHINE, with cause and remedy, if this system refuses it. */
int rf_kexec_check(rf_runner *runner, const char *kernel, rf_error **err);

/* Loads the kernel for rf_kexec_start. `initrd` may be NULL. Fails like rf_kexec_check. */
int rf_kexec_load(rf_runner *runner, const char *kernel, const char *initrd, const char *arguments, rf_error **err);

/* Forks: the calling process exits with 0, and the child starts the loaded kernel after a short pause. */
int rf_kexec_start(rf_runner *runner, rf_error **err);

/* Turns an errno of kexec_file_load into an error, using /proc and /sys below `sysroot`. Returns -1. */
int rf_kexec_explain(const char *sysroot, int errnum, rf_error **err);
