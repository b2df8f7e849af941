/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/volume_group.h"

#include "base/core/memory.h"
#include "postinstall/storage/iscsi.h"

#include <string.h>

char *rf_vg_device(const json_t *pool, rf_error **err)
{
    return rf_strdup(rf_json_string(pool, "device")) ?: rf_iscsi_device(pool, err);
}

int rf_vg_change(const json_t *pool, const char *const *words, rf_error **err)
{
    rf_autofree char *device = rf_vg_device(pool, err);
    return device ? rf_pool_change(words, RF_ARGV("--devices", device, "--yes"), NULL, err) : -1;
}

json_t *rf_vg_report(const json_t *pool, const char *program, const char *columns, rf_error **err)
{
    rf_autofree char *device = rf_vg_device(pool, err);
    rf_autofree char *text = !device ? NULL
                                     : rf_pool_ask(RF_ARGV(program, "--devices", device, "--nolocking",
                                                           "--reportformat=json", "--units=b", "--nosuffix"),
                                                   RF_ARGV("--options", columns), err);
    rf_autojson json_t *all = text ? json_loads(text, 0, NULL) : NULL;
    json_t *rows = json_object_get(json_array_get(json_object_get(all, "report"), 0), *program == 'v' ? "vg" : "lv");
    if (text && !rows)
        rf_fail(err, RF_FAILED, "cannot parse the output of %s", program);
    return json_incref(rows);
}

double rf_vg_number(const json_t *row, const char *column)
{
    return strtod(rf_json_field(row, column), NULL);
}

char *rf_vg_directory(const json_t *pool)
{
    return rf_format("/dev/%s", rf_json_field(pool, "group"));
}

int rf_vg_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *rows = rf_vg_report(pool, "vgs", "vg_size,vg_free", err);
    const json_t *row = json_array_get(rows, 0);
    if (!row)
        return rows ? rf_fail(err, RF_FAILED, "its LUN has no volume group") : -1;
    *ret_usage = (struct rf_pool_usage){.size = (uint64_t)rf_vg_number(row, "vg_size"),
                                        .free = (uint64_t)rf_vg_number(row, "vg_free")};
    return 0;
}

char *rf_vg_token(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *rows = rf_vg_report(pool, "vgs", "vg_name,vg_tags", err);
    const json_t *row = json_array_get(rows, 0);
    const char *tag = strstr(rf_json_field(row, "vg_tags"), RF_VG_TOKEN_TAG),
               *found = tag ? tag + strlen(RF_VG_TOKEN_TAG) : "";
    if (tag && !rf_json_is(row, "vg_name", rf_json_field(pool, "group"))) {
        rf_fail(err, RF_FAILED, "its LUN holds another pool, in the volume group %s; use that name, or a blank LUN",
                rf_json_field(row, "vg_name"));
        return NULL;
    }
    return rows ? rf_format("%.*s", (int)strcspn(found, ","), found) : NULL;
}
