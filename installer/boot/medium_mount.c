/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/medium_mount.h"

#include "base/core/memory.h"
#include "installer/boot/root_change.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define MEDIUM RF_ROOTS_TARGET "/medium"

int rf_medium_mount(rf_runner *runner, const char *medium, char **ret_dir, rf_error **err)
{
    struct stat status;
    if (stat(medium, &status) < 0)
        return rf_fail_errno(err, RF_BAD_MACHINE, errno, "cannot mount the installation medium %s", medium);
    if (S_ISDIR(status.st_mode)) {
        *ret_dir = rf_strdup(medium);
        return 0;
    }
    const char *options = S_ISBLK(status.st_mode) ? "ro,X-mount.mkdir=0700" : "ro,loop,X-mount.mkdir=0700";
    if (rf_run_argv(runner, RF_ARGV("mount", "--types", "iso9660", "--options", options, medium, MEDIUM), err) < 0)
        return rf_wrap(err, "cannot mount the installation medium %s", medium);
    *ret_dir = rf_strdup(MEDIUM);
    return 0;
}

int rf_medium_attached(rf_runner *runner, char ***ret_devices, rf_error **err)
{
    const struct rf_command command = {
        .argv = RF_ARGV("lsblk", "--nodeps", "--noheadings", "--raw", "--output", "PATH,TYPE,LABEL"), .seconds = 60};
    rf_autoresult struct rf_result result = {0};
    if (rf_run(runner, &command, &result, err) < 0)
        return -1;
    char **devices = NULL;
    size_t count = 0;
    for (char *rest = result.out, *line; (line = strsep(&rest, "\n"));) {
        const char *path = strsep(&line, " ");
        /* Whole drives only: the content of a logical volume or loop device may be a guest's. */
        if (line && (strcmp(line, "rom RICHTFEST") == 0 || strcmp(line, "disk RICHTFEST") == 0))
            *(char **)rf_array_add(&devices, &count, sizeof(*devices)) = rf_strdup(path);
    }
    rf_array_add(&devices, &count, sizeof(*devices));
    *ret_devices = devices;
    return 0;
}
