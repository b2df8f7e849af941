/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Resource counters of the running domains. */
#pragma once

#include "base/core/json.h"
#include "postinstall/libvirt/libvirt.h"

/*
 * {NAME: {"instance", "cores", "cpu_seconds", "memory", "memory_total", "read", "written", "received", "sent"}}, in
 * bytes. "instance" changes when a domain is started again, which resets its counters. A domain that is busy with a job
 * is left out. The caller owns it; NULL and *err on failure.
 */
json_t *rf_domain_counters(rf_libvirt *libvirt, rf_error **err);
