/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kind zfs: files in the zpool that raid/pool/zfs.c starts. */
#include "base/core/memory.h"
#include "base/tools/zpool.h"
#include "postinstall/storage/kind.h"

#include <inttypes.h>
#include <string.h>

static bool has_count(const json_t *object, const char *key)
{
    return strcmp(rf_json_string(object, key) ?: "0", "0") != 0;
}

static const char *trouble(const json_t *status)
{
    const char *name;
    json_t *vdev;
    if (has_count(status, "error_count"))
        return "it has lost data";
    if (rf_zpool_resilvers(status))
        return "a disk is being resilvered";
    if (!rf_json_is(status, "state", "ONLINE"))
        return "a disk has failed or is missing";
    json_object_foreach(json_object_get(status, "vdevs"), name, vdev)
    {
        if (has_count(vdev, "read_errors") || has_count(vdev, "write_errors") || has_count(vdev, "checksum_errors"))
            return "a disk has had errors";
    }
    return NULL;
}

static int usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autofree char *name = rf_format(RF_POOL_GROUP "%s", rf_json_field(pool, "name"));
    rf_autojson json_t *status = rf_zpool_status(rf_json_field(pool, "name"), err);
    rf_autofree char *space =
        status ? rf_pool_ask(RF_ARGV("zfs", "list", "-Hp", "-oused,available", name), NULL, err) : NULL;
    uint64_t used, available;
    if (!space)
        return -1;
    if (sscanf(space, "%" SCNu64 " %" SCNu64, &used, &available) != 2)
        return rf_fail(err, RF_FAILED, "cannot parse the output of 'zfs list'");
    const char *cause = trouble(status);
    *ret_usage = (struct rf_pool_usage){.size = used + available, .free = available, .degraded = cause};
    if (cause)
        snprintf(ret_usage->health, sizeof(ret_usage->health), "%s; see 'sudo zpool status -v %s'", cause, name);
    return 0;
}

const struct rf_pool_ops rf_pool_zfs = {.kind = "zfs", .suspends = true, .usage = usage};
