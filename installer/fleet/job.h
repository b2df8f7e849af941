/* SPDX-License-Identifier: GPL-3.0-or-later */
/* An accepted request on its node. It runs once, in a unit of its own, and its record answers every repetition. */
#pragma once

#include "installer/fleet/request.h"

/* Where the request's payload is stored. The caller frees it. */
char *rf_fleet_job_payload(const struct rf_fleet_request *request);

/* Removes the records of requests that have long expired. Then returns whether this one has a record. */
bool rf_fleet_job_known(const struct rf_fleet_request *request);

/* Records the request and starts its unit for `actor` (see installer/run/actor.h). */
int rf_fleet_job_start(const struct rf_fleet_request *request, const json_t *actor, rf_error **err);

/* Prints the answer (docs/reference/fleet.md) from its beginning, until the job has ended. */
int rf_fleet_job_follow(const struct rf_fleet_request *request, rf_error **err);

/* The unit's process: runs the command of the recorded request `id`, and records the result. */
int rf_fleet_job_work(const char *id, rf_error **err);

/* Runs a request that only reads, and prints its answer. It also works on a full disk. */
int rf_fleet_job_read(const struct rf_fleet_request *request, rf_error **err);
