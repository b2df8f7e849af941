/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/pool_mount.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <string.h>

enum { TABLE_MAX = 16 << 20, RECOVERY_SECONDS = 600, DETACH_SECONDS = 15 };

#define AS_INIT "nsenter", "--mount=/proc/1/ns/mnt" /* mount.nfs and mount.cifs lack mount's --namespace */

bool rf_pool_mounted(const char *pool)
{
    rf_autofree char *table = NULL, *place = rf_format(" " RF_POOLS_DIR "/%s ", pool);
    return rf_read_file("/proc/thread-self/mounts", TABLE_MAX, &table, NULL, NULL) == 0 && strstr(table, place);
}

int rf_pool_mount(rf_runner *runner, const char *pool, const char *type, const char *options, const char *source,
                  const char *password, rf_error **err)
{
    rf_autofree char *place = rf_format(RF_POOLS_DIR "/%s", pool);
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {
        .argv = RF_ARGV(AS_INIT, "mount", "--types", type, "--options", options, source, place),
        .name = "mount",
        .input = password,
        .input_size = password ? strlen(password) : 0,
        .env = RF_ARGV("PASSWD_FD=0"),
        .seconds = strcmp(type, "xfs") == 0 ? RECOVERY_SECONDS : 0,
        .may_hang = true};
    if (rf_pool_mounted(pool))
        return 0;
    if (rf_make_dirs(place, 0711, err) < 0 || rf_run_status(runner, &command, &result, err) < 0)
        return rf_wrap(err, "cannot mount %s", source);
    return result.status
               ? rf_fail(err, RF_FAILED, "cannot mount %s: %.*s", source, (int)strcspn(result.err, "\n"), result.err)
               : 0;
}

int rf_pool_mount_links(rf_runner *runner, const char *pool, rf_error **err)
{
    rf_autofree char *links = rf_format(RF_POOL_LINKS "/%s", pool), *images = rf_format("%s/" RF_POOL_IMAGES, links);
    if (!rf_is_mounted(RF_POOL_DIR))
        return rf_fail(err, RF_FAILED, "the names of its volumes are in " RF_POOL_DIR ", which is not mounted");
    return rf_make_dirs(images, 0711, err) < 0 ? -1 : rf_pool_mount(runner, pool, "none", "bind", links, NULL, err);
}

int rf_pool_unmount(rf_runner *runner, const char *pool, rf_error **err)
{
    rf_autofree char *place = rf_format(RF_POOLS_DIR "/%s", pool);
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {
        .argv = RF_ARGV(AS_INIT, "umount", "--lazy", "--no-canonicalize", "--internal-only", place),
        .name = "umount",
        .seconds = DETACH_SECONDS,
        .may_hang = true};
    if (rf_pool_mounted(pool)) /* once it is detached, the command may still wait for the server */
        rf_run(runner, &command, &result, NULL);
    return rf_pool_mounted(pool) ? rf_fail(err, RF_FAILED, "cannot unmount %s", place) : 0;
}
