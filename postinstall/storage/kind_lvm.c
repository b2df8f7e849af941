/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kinds lvm-thin and iscsi: logical volumes in the record's "group", on an array or on a LUN. */
#include "base/core/memory.h"
#include "postinstall/storage/iscsi.h"
#include "postinstall/storage/kind.h"
#include "postinstall/storage/volume_group.h"

#include <inttypes.h>
#include <string.h>

static json_t *list(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *rows = rf_vg_report(pool, "lvs", "lv_name", err);
    json_t *names = rows ? json_array() : NULL;
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_array_append(names, json_object_get(json_array_get(rows, i), "lv_name"));
    return names;
}

/* For its first volume, LVM activates the pool again, and its second check of the metadata races with udev. */
static int create_thin(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes);
    return rf_vg_change(pool,
                        RF_ARGV("lvcreate", "--monitor=n", "--config=global/thin_check_executable=\"\"",
                                "--virtualsize", size, "--name", volume, "--thinpool", RF_POOL_THIN,
                                rf_json_field(pool, "group")),
                        err);
}

static int create_thick(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes);
    return rf_vg_change(pool, RF_ARGV("lvcreate", "--size", size, "--name", volume, rf_json_field(pool, "group")), err);
}

static int grow(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes),
                     *name = rf_format("%s/%s", rf_json_field(pool, "group"), volume);
    return rf_vg_change(pool, RF_ARGV("lvextend", "--size", size, name), err);
}

static int remove_volume(const json_t *pool, const char *volume, rf_error **err)
{
    rf_autofree char *name = rf_format("%s/%s", rf_json_field(pool, "group"), volume);
    return rf_vg_change(pool, RF_ARGV("lvremove", name), err);
}

static int thin_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *rows =
        rf_vg_report(pool, "lvs", "lv_name,lv_size,data_percent,metadata_percent,lv_health_status", err);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *health = rf_json_field(row, "lv_health_status");
        if (!rf_json_is(row, "lv_name", RF_POOL_THIN) || !*rf_json_field(row, "data_percent"))
            continue;
        const bool frozen = strcmp(health, "metadata_read_only") == 0; /* its disks can still be moved away */
        if (*health && !frozen && strcmp(health, "out_of_data") != 0)
            return rf_fail(err, RF_FAILED, "its thin pool has the state %s; see lvmthin(7) for the repair", health);
        *ret_usage = (struct rf_pool_usage){
            .size = (uint64_t)rf_vg_number(row, "lv_size"),
            .free = (uint64_t)(rf_vg_number(row, "lv_size") * (1 - rf_vg_number(row, "data_percent") / 100)),
            .metadata_percent = frozen ? 100 : (unsigned)rf_vg_number(row, "metadata_percent")};
        return 0;
    }
    return rows ? rf_fail(err, RF_FAILED, "its thin pool is not active") : -1;
}

static int mark(const json_t *pool, const char *former, bool consent, rf_error **err)
{
    const char *group = rf_json_field(pool, "group");
    rf_autofree char *old = rf_format(RF_VG_TOKEN_TAG "%s", former),
                     *new = rf_format(RF_VG_TOKEN_TAG "%s", rf_json_field(pool, "token"));
    if (*former)
        return rf_vg_change(pool, RF_ARGV("vgchange", "--deltag", old, "--addtag", new, group), err);
    rf_autofree char *device = rf_vg_device(pool, err);
    if (!device || (consent ? rf_pool_change(RF_ARGV("wipefs", "--all", device), NULL, NULL, err)
                            : rf_iscsi_require_blank(pool, device, err)) < 0)
        return -1;
    return rf_vg_change(
        pool, RF_ARGV("vgcreate", "--setautoactivation=n", "--metadatasize=15m", "--addtag", new, group, device), err);
}

/* The LUN may have been enlarged. */
static int activate(const json_t *pool, rf_error **err)
{
    rf_autofree char *device = rf_vg_device(pool, err);
    if (!device || rf_vg_change(pool, RF_ARGV("pvresize", device), err) < 0)
        return -1;
    return rf_vg_change(pool, RF_ARGV("vgchange", "--activate=y", rf_json_field(pool, "group")), err);
}

static const struct rf_volume_ops thin = {false, list, rf_vg_directory, create_thin, grow, remove_volume};
static const struct rf_volume_ops thick = {true, list, rf_vg_directory, create_thick, grow, remove_volume};
static const struct rf_remote_ops iscsi = {rf_iscsi_login, rf_vg_token, mark, activate};

const struct rf_pool_ops rf_pool_lvm_thin = {.kind = "lvm-thin", .usage = thin_usage, .volumes = &thin};
const struct rf_pool_ops rf_pool_iscsi = {.kind = "iscsi", .usage = rf_vg_usage, .remote = &iscsi, .volumes = &thick};
