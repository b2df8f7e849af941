/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/lun_mapping.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/storage/volume_group.h"

#include <glob.h>
#include <string.h>

static json_t *split_tags(const json_t *row, const char *column)
{
    rf_autofree char *text = rf_strdup(rf_json_field(row, column));
    json_t *tags = json_object();
    for (char *rest = text, *tag; (tag = strtok_r(rest, ",", &rest));)
        json_object_set(tags, tag, json_true());
    return tags;
}

json_t *rf_lun_tags(const json_t *pool, bool group, rf_error **err)
{
    rf_autojson json_t *rows = rf_vg_report(pool, group ? "vgs" : "lvs", group ? "vg_tags" : "lv_name,lv_tags", err);
    if (rows && group && !json_array_size(rows))
        rf_fail(err, RF_FAILED, "its LUN has no volume group");
    if (!rows || group)
        return json_array_size(rows) ? split_tags(json_array_get(rows, 0), "vg_tags") : NULL;
    json_t *volumes = json_object();
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_object_set_new(volumes, rf_json_field(json_array_get(rows, i), "lv_name"),
                            split_tags(json_array_get(rows, i), "lv_tags"));
    return volumes;
}

bool rf_lun_has_role(const json_t *pool, const json_t *tags, const char *role)
{
    rf_autofree char *tag = rf_format("%s%s", role, rf_json_field(pool, "node"));
    return json_object_get(tags, tag) != NULL;
}

/* The volumes that have a device, as {VOLUME: the device mapper's name}. From the kernel, because udev lags behind. */
static json_t *mapped(const json_t *pool)
{
    rf_autofree char *group = rf_replace(rf_json_field(pool, "group"), "-", "--");
    rf_autofree char *prefix = rf_pool_volume_prefix(pool), *start = rf_format("%s-%s", group, prefix);
    RF_CLEANUP(globfree) glob_t files = {0};
    json_t *names = json_object();
    glob("/sys/block/dm-*/dm/name", 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        rf_autofree char *name = rf_read_line(files.gl_pathv[i]);
        if (!name || !rf_starts_with(name, start))
            continue;
        rf_autofree char *volume = rf_replace(name + strlen(group) + 1, "--", "-");
        json_object_set_new(names, volume, json_string(name));
    }
    return names;
}

bool rf_lun_is_mapped(const json_t *pool, const char *volume)
{
    rf_autojson json_t *names = mapped(pool);
    return json_object_get(names, volume) != NULL;
}

int rf_lun_unmap(const json_t *pool, const char *volume, rf_error **err)
{
    rf_autojson json_t *names = mapped(pool);
    const char *name = rf_json_string(names, volume);
    return name ? rf_pool_change(RF_ARGV("dmsetup", "remove", "--retry", name), NULL, NULL, err) : 0;
}

/* udev may be waiting for another of the suspended devices. */
static int dmsetup(const char *action, const json_t *name, rf_error **err)
{
    rf_autofree char *output =
        rf_pool_ask(RF_ARGV("dmsetup", action, "--nolockfs", "--noudevsync", json_string_value(name)), NULL, err);
    return output ? 0 : -1;
}

int rf_lun_suspend(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *names = mapped(pool);
    const char *volume;
    json_t *name;
    json_object_foreach(names, volume, name)
    {
        if (dmsetup("suspend", name, err) < 0)
            return -1;
    }
    return 0;
}

/* A killed lvextend may have loaded a table with extents that it never got. */
int rf_lun_resume(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *names = mapped(pool);
    if (!json_object_size(names))
        return 0;
    rf_autojson json_t *volumes = rf_lun_tags(pool, false, err);
    const char *volume;
    json_t *name;
    json_object_foreach(volumes ? names : NULL, volume, name)
    {
        const bool kept = rf_lun_has_role(pool, json_object_get(volumes, volume), RF_LUN_USER);
        if (dmsetup("clear", name, err) < 0 || dmsetup(kept ? "resume" : "wipe_table", name, err) < 0)
            return -1;
    }
    return volumes ? 0 : -1;
}

int rf_lun_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *names = mapped(pool);
    rf_autojson json_t *volumes = rf_vg_usage(pool, ret_usage, err) < 0 ? NULL : rf_lun_tags(pool, false, err);
    const char *volume;
    json_t *name;
    json_object_foreach(volumes ? names : NULL, volume, name)
    {
        if (json_object_get(volumes, volume) || !rf_lun_is_mapped(pool, volume))
            continue;
        ret_usage->degraded = true;
        snprintf(ret_usage->health, sizeof(ret_usage->health),
                 "its volume %s was deleted while this node uses it; run vgcfgrestore(8) on the node that deleted it, "
                 "before another disk gets its space",
                 volume);
    }
    return volumes ? 0 : -1;
}
