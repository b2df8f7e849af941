/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The second stage of `richtfest install`: drives the live system (live_remote.h) and waits for the node. */
#pragma once

#include "installer/remote/remote.h"

/* Generates the live system's host key and a client key, and pins the host key in the state directory. Returns the
 * private host key, which is not stored, and the authorized_keys text. The caller frees both. */
int rf_remote_live_keys(struct rf_remote *remote, char **ret_host_key, char **ret_client_keys, rf_error **err);

/* Whether the server runs a live system that an earlier run on this workstation booted. */
bool rf_remote_live_running(struct rf_remote *remote);

/* Waits for the live system, starts the installation unless it is running, and shows its progress, reconnecting as
 * needed. Then waits for the node's SSH server. A failure has the installer's exit code. */
int rf_remote_live_install(struct rf_remote *remote, rf_error **err);
