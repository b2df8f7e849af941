/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/watchdog.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <glob.h>
#include <string.h>

/* Kernels without CONFIG_WATCHDOG_SYSFS report no identity; softdog has no parent device. */
static bool is_software(const char *directory)
{
    rf_autofree char *path = rf_format("%s/identity", directory), *parent = rf_format("%s/device", directory);
    rf_autofree char *identity = rf_read_line(path);
    return identity ? strcmp(identity, "Software Watchdog") == 0 : !rf_exists(parent);
}

char *rf_watchdog_find(const char *root, enum rf_fencing kind)
{
    rf_autofree char *pattern = rf_format("%s/sys/class/watchdog/watchdog*", root);
    RF_CLEANUP(globfree) glob_t found = {0};
    if (glob(pattern, 0, NULL, &found) != 0)
        return NULL;
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (is_software(found.gl_pathv[i]) == (kind == RF_FENCING_SOFTDOG))
            return rf_format("/dev%s", strrchr(found.gl_pathv[i], '/'));
    return NULL;
}

char *rf_watchdog_require(rf_runner *runner, enum rf_fencing kind, rf_error **err)
{
    if (kind == RF_FENCING_SOFTDOG && rf_run_argv(runner, RF_ARGV("modprobe", "softdog"), err) < 0)
        return NULL;
    char *device = rf_watchdog_find("", kind);
    if (!device)
        rf_fail(err, RF_BAD_MACHINE, "%s", kind == RF_FENCING_SOFTDOG ? "softdog has no device" : RF_WATCHDOG_MISSING);
    return device;
}
