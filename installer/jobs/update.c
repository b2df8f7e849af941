/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/update.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/update/record.h"
#include "postinstall/update/schedule.h"
#include "postinstall/update/stale.h"

#include <sys/param.h>

enum { SETTLE_SECONDS = 3600 }; /* a node that has just booted is left alone: it may be setting up its guests */

enum { CHECK_SECONDS = 12 * 3600 };

static double uptime(void)
{
    rf_autofree char *text = rf_read_line("/proc/uptime");
    return text ? strtod(text, NULL) : 0;
}

struct rf_update_timing rf_update_timing_now(const struct rf_updates *updates, bool unattended, bool reboot)
{
    return (struct rf_update_timing){.updates = updates,
                                     .unattended = unattended,
                                     .reboot = reboot,
                                     .root = "",
                                     .running = rf_running_root(),
                                     .now = time(NULL),
                                     .uptime = uptime()};
}

/* Keeps in `key` the time since which `condition` has held. */
static void note_since(json_t *record, const char *key, bool condition, time_t now)
{
    if (!condition)
        json_object_del(record, key);
    else if (!json_object_get(record, key))
        json_object_set_new(record, key, json_integer(now));
}

void rf_update_begin(struct rf_update_timing timing, json_t *record)
{
    json_object_del(record, "postponed");
    note_since(record, "since", timing.updates->automatic, timing.now);
}

bool rf_update_wanted(struct rf_update_timing timing, const json_t *record)
{
    if (!timing.unattended)
        return true;
    return timing.uptime >= SETTLE_SECONDS && !rf_update_rolled_back(timing.root, timing.running) &&
           rf_update_due(timing.updates, rf_json_integer(record, "succeeded", 0),
                         rf_json_integer(record, "attempted", 0), timing.now);
}

bool rf_update_check_wanted(struct rf_update_timing timing, const json_t *record)
{
    const time_t last = MAX(rf_json_integer(record, "checked", 0), rf_json_integer(record, "attempted", 0));
    return timing.uptime >= SETTLE_SECONDS && llabs(timing.now - last) >= CHECK_SECONDS;
}

bool rf_update_may_leave(struct rf_update_timing timing)
{
    return !timing.unattended || rf_window_opened(timing.updates, timing.now);
}

/* At most once per window. */
static bool may_reboot(struct rf_update_timing timing)
{
    const time_t opened = rf_window_opened(timing.updates, timing.now);
    return timing.unattended ? opened && timing.uptime > (double)(timing.now - opened) : timing.reboot;
}

bool rf_update_reboot_wanted(struct rf_update_timing timing, json_t *record)
{
    rf_autojson json_t *reasons = rf_reboot_reasons(timing.root);
    const bool required = json_array_size(reasons) > 0;
    note_since(record, "reboot_since", required, timing.now);
    return required && may_reboot(timing);
}
