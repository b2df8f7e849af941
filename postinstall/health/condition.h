/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What needs attention in a guest whose probes pass: disk space, updates, reboots, end of support, restores. */
#pragma once

#include "postinstall/model/node.h"

#include <time.h>

/*
 * From what `watch-guests` last recorded; contacts neither libvirt nor the guest. Members are absent if unknown:
 *
 *     {"problems": [{"key", "message", "fails"}], "filesystems": [{"mount", "size", "free"}], "updates_failed": BOOL,
 *      "updates_pending": COUNT, "reboot_required": BOOL, "application": {"name", "version", "end_of_support": EPOCH}}
 *
 * Keys are guest/NAME/space, /updates, /reboot, /support, /debian-support, /secure-boot, /restore and /restore-warning.
 * NULL if nothing is recorded or the guest runs on another node. The caller owns the result.
 */
json_t *rf_guest_condition(const struct rf_node_guest *guest, time_t now);
