/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * libvirt keeps the guests' definitions, snapshot metadata, UEFI variables and TPM state inside the boot environment,
 * while their disks are shared. So that state follows each switch: a boot environment fetches it from the one that ran
 * before, and releases that cannot do so get it when their predecessor shuts down.
 *
 * `top` is the system volume's top level; `root` is "" on a node.
 */
#pragma once

#include "base/run/command.h"
#include "installer/boot/roots.h"

/* Makes the state in the system below `to` that of `from`, also removing files. Each folder is replaced atomically.
 * With `encrypted`, folders that all boot environments mount from the private volume are left alone. */
int rf_guest_state_copy(rf_runner *runner, const char *from, const char *to, bool encrypted, rf_error **err);

/* The boot environment that is recorded as having the current state; 0 if none is. */
unsigned rf_guest_state_holder(const char *root);

/* At boot, before libvirt starts. Repeatable after a kill. */
int rf_guest_state_fetch(rf_runner *runner, const char *top, const char *root, const rf_roots *roots, rf_error **err);

/* Copies the running state to boot environment `number`, unless that fetches it itself or does not exist. */
int rf_guest_state_push(rf_runner *runner, const char *top, const char *root, const rf_roots *roots, unsigned number,
                        rf_error **err);

/* At shutdown, after libvirt has stopped: pushes it to the boot environments that may run next. */
int rf_guest_state_leave(rf_runner *runner, const char *top, const char *root, const rf_roots *roots, rf_error **err);
