/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the record of a highly available guest (libvirt/definition.h) current on the other nodes. DRBD covers only the
 * disks, so a failover loses the changes to UEFI variables and TPM that have not been published yet.
 */
#pragma once

#include "base/run/command.h"

#include <time.h>

/* Notes that the guest runs on this node, whose state is therefore the newest. */
void rf_record_mark_running(const char *name);

/* For the agent's monitor: runs rf_record_publish in the background if the state has changed since it last
 * succeeded. Only looks at files, so a busy libvirt cannot delay it. */
void rf_record_watch(rf_runner *runner, const char *name);

/* For the agent's stop: publishes what the guest has written while shutting down, if it ran here. Gives up after a few
 * seconds, because a stop that fails would fence the node. */
void rf_record_publish_last(rf_runner *runner, const char *name);

/* Saves the record of a guest that is defined here, and shares it. */
int rf_record_publish(rf_runner *runner, const char *name, rf_error **err);

/* Since when rf_record_publish has been failing for the guest on this node; 0 if it has not. */
time_t rf_record_failing_since(const char *root, const char *name);
