/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disk health from smartctl(8). */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"

/*
 * Summarizes the output of `smartctl --json --all`: {"passed", "temperature", "power_on_hours", "wear_percent",
 * "pending_sectors", "reallocated_sectors", "media_errors", "warning"}. Values that the disk lacks are absent, as is
 * "warning" for a sound disk. NULL if the disk has no SMART. The caller owns it. Pure.
 */
json_t *rf_smart_summary(const json_t *report);

/* The summary for the disk with this kernel name, or NULL. */
json_t *rf_smart_read(rf_runner *runner, const char *disk);
