/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The actions of the resource agent ocf:richtfest:guest. Unlike VirtualDomain, it brings the guest's snapshot metadata
 * and UEFI variables along from the cluster's records.
 */
#pragma once

#include "postinstall/ha/context.h"

/* Starts the guest on /dev/drbdMINOR, which must be primary on this node alone. */
int rf_agent_start(rf_runner *runner, const char *name, unsigned minor, rf_error **err);

/* Shuts the guest down, or powers it off if that fails. Pacemaker fences the node if this fails too. */
int rf_agent_stop(const char *name, rf_error **err);

/* Whether the guest has a QEMU process, or is held. */
bool rf_agent_running(const char *name);

/* While the lock is held, the guest counts as running even if its QEMU is being replaced, as by a rollback. */
int rf_agent_hold(const char *name, struct rf_lock *ret_lock, rf_error **err);

/* Defines the guest from the cluster's records, unless it is defined. */
int rf_agent_define(rf_libvirt *libvirt, const char *name, rf_error **err);
