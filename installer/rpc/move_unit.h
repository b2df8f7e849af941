/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs `guest move` and `cluster drain` in a transient service, so that a dropped SSH session does not discard hours of
 * copying. The command starts itself again there and follows the events. SIGINT and SIGTERM stop the service, which
 * undoes the move; SIGHUP ends only the command.
 */
#pragma once

#include "base/run/step.h"

struct rf_move_unit {
    const char *kind;         /* "move" or "drain" */
    const char *subject;      /* the guest or node; the service is richtfest-KIND-SUBJECT */
    const char *const *words; /* the command line without the program's name; ends with NULL */
};

/* Whether this process is that service. It then prints JSON events and ends with rf_session_end. */
bool rf_move_in_unit(void);

/* False inside the service, without systemd, at a test's kill point, and for an invalid name. */
bool rf_move_needs_unit(const struct rf_move_unit *unit);

/* Starts the service and waits for it. Fails with its error and code. */
int rf_move_unit_run(const struct rf_move_unit *unit, struct rf_step_env *env, rf_error **err);
