/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Distinguishes a guest that is still booting from a guest whose agent has failed. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

/* Shown in place of the probe errors of a booting guest. */
#define RF_BOOTING_WORDS "the guest is booting"

/* The file that libvirt writes whenever it starts the guest's QEMU process. The caller frees the path. */
char *rf_booting_pid_path(const struct rf_node_guest *guest);

/* Records that the guest's agent has responded, which ends the boot. Best effort. */
void rf_booting_end(const struct rf_node_guest *guest);

/* Returns whether a boot explains why the agent of a running guest does not respond at `now`. Becomes false once the
 * recipe's health timeout has passed without progress. Only reads file times; does not block. */
bool rf_booting(const struct rf_node_guest *guest, time_t now);
