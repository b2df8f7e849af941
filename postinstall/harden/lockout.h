/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps an administrator from applying a profile that blocks their own access. */
#pragma once

#include "base/run/command.h"
#include "profiles/schema/profile.h"

/* The client address of the SSH session in which process `pid` runs, or NULL. The caller frees it. `proc` is "/proc". */
char *rf_ssh_client(const char *proc, long pid);

/* RF_BAD_MACHINE if the stored profile admits this session's client and `profile` does not: to SSH, or in a Cockpit
 * session to either port. Succeeds in other sessions and outside a node. */
int rf_lockout_check(const rf_profile *profile, rf_error **err);
