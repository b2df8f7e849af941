/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/zpool.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/run/command.h"

#include <string.h>

enum { ANSWER_SECONDS = 15 };

char *rf_zpool_state(const char *pool)
{
    rf_autofree char *path = rf_format("/proc/spl/kstat/zfs/" RF_POOL_GROUP "%s/state", pool);
    return rf_read_line(path);
}

json_t *rf_zpool_status(const char *pool, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autofree char *state = rf_zpool_state(pool), *name = rf_format(RF_POOL_GROUP "%s", pool);
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("zpool", "status", "--json", "--json-flat-vdevs", "-P", name),
                                       .seconds = ANSWER_SECONDS,
                                       .may_hang = true};
    if (!state || strcmp(state, "SUSPENDED") == 0) {
        rf_fail(err, RF_FAILED,
                state ? "ZFS has suspended it; connect its disks, and run 'zpool clear %s'"
                      : "the zpool %s is not imported",
                name);
        return NULL;
    }
    if (rf_run(runner, &command, &result, err) < 0)
        return NULL;
    rf_autojson json_t *all = json_loads(result.out, 0, NULL);
    json_t *status = json_object_get(json_object_get(all, "pools"), name);
    if (!status)
        rf_fail(err, RF_FAILED, "cannot parse the output of 'zpool status'");
    return json_incref(status);
}

bool rf_zpool_resilvers(const json_t *status)
{
    const json_t *scan = json_object_get(status, "scan_stats");
    return rf_json_is(scan, "function", "RESILVER") && rf_json_is(scan, "state", "SCANNING");
}
