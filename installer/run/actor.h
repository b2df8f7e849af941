/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who runs this process. A login records that for its session's cgroup, which survives sudo, tmux and setsid. */
#pragma once

#include "base/core/json.h"

/* A service whose name begins like this has its actor in that environment variable. */
#define RF_ACTOR_SERVICE "richtfest-command-"
#define RF_ACTOR_VARIABLE "RICHTFEST_ACTOR"

/* The name of this process's systemd unit, such as "session-4.scope". The caller frees it. */
char *rf_actor_unit(void);

/* Records {"admin", "key", "source"} for the processes of a unit; NULL forgets it. */
int rf_actor_record(const char *unit, const json_t *actor, rf_error **err);

/* That record, or else what the environment says. Only "admin" is always there. The caller owns it. */
json_t *rf_actor(void);

/* The records of the login sessions that still have a process, each with its "unit". The caller owns the array. */
json_t *rf_actor_sessions(void);
