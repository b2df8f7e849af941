/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/watchdog.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <glob.h>
#include <linux/watchdog.h>
#include <string.h>

/* Kernels without CONFIG_WATCHDOG_SYSFS report no identity; softdog has no parent device. */
static bool is_software(const char *directory)
{
    rf_autofree char *path = rf_format("%s/identity", directory), *parent = rf_format("%s/device", directory);
    rf_autofree char *identity = rf_read_line(path);
    return identity ? strcmp(identity, "Software Watchdog") == 0 : !rf_exists(parent);
}

/* `fallback` if the kernel or the driver does not say. */
static unsigned long attribute(const char *directory, const char *name, unsigned long fallback)
{
    rf_autofree char *path = rf_format("%s/%s", directory, name), *text = rf_read_line(path);
    return (text ? strtoul(text, NULL, 0) : 0) ?: fallback;
}

/* Intel's AMT watchdog, for one, only raises an alarm, and after two minutes at the earliest. */
static bool resets_after(const char *directory, unsigned seconds)
{
    const unsigned long options = attribute(directory, "options", WDIOF_SETTIMEOUT);
    return (options & WDIOF_SETTIMEOUT) && !(options & WDIOF_ALARMONLY) &&
           attribute(directory, "min_timeout", seconds) <= seconds &&
           attribute(directory, "max_timeout", seconds) >= seconds;
}

char *rf_watchdog_choose(const char *root, enum rf_fencing kind, const char *preferred, const struct rf_timers *timers)
{
    rf_autofree char *pattern = rf_format("%s/sys/class/watchdog/watchdog*", root);
    RF_CLEANUP(globfree) glob_t found = {0};
    const char *best = NULL;
    if (glob(pattern, 0, NULL, &found) != 0)
        return NULL;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *directory = found.gl_pathv[i];
        rf_autofree char *path = rf_format("%s/identity", directory), *identity = rf_read_line(path);
        if (is_software(directory) != (kind == RF_FENCING_SOFTDOG) ||
            !resets_after(directory, timers->watchdog_seconds))
            continue;
        if (!best || (preferred && identity && strcmp(preferred, identity) == 0))
            best = directory;
    }
    return best ? rf_format("/dev%s", strrchr(best, '/')) : NULL;
}

char *rf_watchdog_find(const char *root, enum rf_fencing kind)
{
    return rf_watchdog_choose(root, kind, NULL, &rf_timers[RF_TIMING_STANDARD]);
}

char *rf_watchdog_require(rf_runner *runner, const rf_profile *profile, const struct rf_timers *timers, rf_error **err)
{
    const enum rf_fencing kind = profile->cluster.fencing;
    if (kind == RF_FENCING_SOFTDOG && rf_run_argv(runner, RF_ARGV("modprobe", "softdog"), err) < 0)
        return NULL;
    char *device = rf_watchdog_choose("", kind, profile->cluster.watchdog, timers);
    rf_autofree char *slower = device ? NULL : rf_watchdog_find("", kind);
    if (slower)
        rf_fail(err, RF_BAD_MACHINE, "%s cannot reset this node after %u s; remove `cluster.timing: %s`", slower,
                timers->watchdog_seconds, timers->name);
    else if (!device)
        rf_fail(err, RF_BAD_MACHINE, "%s", kind == RF_FENCING_SOFTDOG ? "softdog has no device" : RF_WATCHDOG_MISSING);
    return device;
}
