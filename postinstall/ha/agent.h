/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The actions of the resource agent ocf:richtfest:guest. Unlike VirtualDomain, it brings the guest's snapshot metadata,
 * UEFI variables and TPM state along in the guest's record.
 */
#pragma once

#include "postinstall/ha/context.h"

/* Starts the guest on the DRBD resource whose boot disk is /dev/drbdMINOR, which must be primary on this node alone.
 * For a guest in a shared pool, MINOR is 0. */
int rf_agent_start(rf_runner *runner, const char *name, unsigned minor, rf_error **err);

/* Shuts the guest down, or powers it off if that fails. Pacemaker fences the node if this fails too. */
int rf_agent_stop(rf_runner *runner, const char *name, rf_error **err);

/* Whether the guest has a QEMU process, or is held. Has its record published if that has changed. */
bool rf_agent_monitor(rf_runner *runner, const char *name);

/* While the lock is held, the guest counts as running even if its QEMU is being replaced, as by a rollback. */
int rf_agent_hold(const char *name, struct rf_lock *ret_lock, rf_error **err);
bool rf_agent_held(const char *name);

/* Defines the guest from its record on the node `self`. An existing definition stays if the guest runs, is being moved
 * or is recorded on this node: the local state is then at least as new as the record. */
int rf_agent_define(rf_libvirt *libvirt, const struct rf_replica *replica, const char *self, rf_error **err);
