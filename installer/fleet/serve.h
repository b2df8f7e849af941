/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A node's side of the fleet commands. Admins reach it without their sudo password, so it trusts only signatures. */
#pragma once

#include "profiles/schema/profile.h"

/* Reads a request from standard input, which a key of the admin `user` in the stored `profile` must have signed, and
 * answers on standard output. A refusal changes nothing but the audit log. */
int rf_fleet_serve(const rf_profile *profile, const char *user, rf_error **err);
