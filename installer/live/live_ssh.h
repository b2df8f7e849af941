/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The live system's SSH server: root logs in by key. */
#pragma once

#include "installer/run/session.h"

/* Files that `richtfest install` adds to the medium. */
#define RF_LIVE_HOST_KEY "/remote/host_key"
#define RF_LIVE_CLIENT_KEYS "/remote/authorized_keys"

/* Starts sshd unless it is running, on port 22 and on the kernel's richtfest.ssh_port=. The host key is the medium's,
 * or a new one whose fingerprint is logged. The medium's client keys and the admins of `profile` (may be NULL) can log
 * in; a later call replaces the admins. A failure is logged and does not stop the installation. */
void rf_live_ssh_offer(struct rf_session *session, const char *medium, const rf_profile *profile);

/* Generates the host key ahead of time, unless one exists. rf_live_ssh_offer reports failures. */
void rf_live_ssh_prepare(struct rf_session *session, const char *medium);

/* The admins' keys in authorized_keys format. The caller frees it. */
char *rf_live_ssh_admin_keys(const rf_profile *profile);
