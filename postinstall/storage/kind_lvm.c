/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kinds lvm-thin and iscsi: logical volumes in the record's "group", on an array or on a LUN. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/storage/iscsi.h"
#include "postinstall/storage/kind.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#define TAG "richtfest."

static char *physical(const json_t *pool, rf_error **err)
{
    return rf_strdup(rf_json_string(pool, "device")) ?: rf_iscsi_device(pool, err);
}

/* A command for the pool's device alone, so that it does not wait for another pool's. */
static int lvm(const json_t *pool, const char *const *words, rf_error **err)
{
    rf_autofree char *device = physical(pool, err);
    return device ? rf_pool_change(words, RF_ARGV("--devices", device, "--yes"), NULL, err) : -1;
}

/* The rows of `vgs` or `lvs`. It takes no lock, which a command that hangs would keep. */
static json_t *report(const json_t *pool, const char *program, const char *columns, rf_error **err)
{
    rf_autofree char *device = physical(pool, err);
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

static double number(const json_t *row, const char *column)
{
    return strtod(rf_pool_text(row, column), NULL);
}

static json_t *list(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *rows = report(pool, "lvs", "lv_name", err);
    json_t *names = rows ? json_array() : NULL;
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_array_append(names, json_object_get(json_array_get(rows, i), "lv_name"));
    return names;
}

static char *directory(const json_t *pool)
{
    return rf_format("/dev/%s", rf_pool_text(pool, "group"));
}

/* For its first volume, LVM activates the pool again, and its second check of the metadata races with udev. */
static int create_thin(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes);
    return lvm(pool,
               RF_ARGV("lvcreate", "--monitor=n", "--config=global/thin_check_executable=\"\"", "--virtualsize", size,
                       "--name", volume, "--thinpool", RF_POOL_THIN, rf_pool_text(pool, "group")),
               err);
}

static int create_thick(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes);
    return lvm(pool, RF_ARGV("lvcreate", "--size", size, "--name", volume, rf_pool_text(pool, "group")), err);
}

static int grow(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes),
                     *name = rf_format("%s/%s", rf_pool_text(pool, "group"), volume);
    return lvm(pool, RF_ARGV("lvextend", "--size", size, name), err);
}

static int remove_volume(const json_t *pool, const char *volume, rf_error **err)
{
    rf_autofree char *name = rf_format("%s/%s", rf_pool_text(pool, "group"), volume);
    return lvm(pool, RF_ARGV("lvremove", name), err);
}

static int thin_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *rows =
        report(pool, "lvs", "lv_name,lv_size,data_percent,metadata_percent,lv_health_status", err);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *health = rf_pool_text(row, "lv_health_status");
        if (strcmp(rf_pool_text(row, "lv_name"), RF_POOL_THIN) != 0 || !*rf_pool_text(row, "data_percent"))
            continue;
        const bool frozen = strcmp(health, "metadata_read_only") == 0; /* its disks can still be moved away */
        if (*health && !frozen && strcmp(health, "out_of_data") != 0)
            return rf_fail(err, RF_FAILED, "its thin pool has the state %s; see lvmthin(7) for the repair", health);
        *ret_usage =
            (struct rf_pool_usage){.size = (uint64_t)number(row, "lv_size"),
                                   .free = (uint64_t)(number(row, "lv_size") * (1 - number(row, "data_percent") / 100)),
                                   .metadata_percent = frozen ? 100 : (unsigned)number(row, "metadata_percent")};
        return 0;
    }
    return rows ? rf_fail(err, RF_FAILED, "its thin pool is not active") : -1;
}

static int group_usage(const json_t *pool, struct rf_pool_usage *ret_usage, rf_error **err)
{
    rf_autojson json_t *rows = report(pool, "vgs", "vg_size,vg_free", err);
    const json_t *row = json_array_get(rows, 0);
    if (!row)
        return rows ? rf_fail(err, RF_FAILED, "its LUN has no volume group") : -1;
    *ret_usage =
        (struct rf_pool_usage){.size = (uint64_t)number(row, "vg_size"), .free = (uint64_t)number(row, "vg_free")};
    return 0;
}

static char *token(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *rows = report(pool, "vgs", "vg_name,vg_tags", err);
    const json_t *row = json_array_get(rows, 0);
    const char *tag = strstr(rf_pool_text(row, "vg_tags"), TAG), *found = tag ? tag + strlen(TAG) : "";
    if (tag && strcmp(rf_pool_text(row, "vg_name"), rf_pool_text(pool, "group")) != 0) {
        rf_fail(err, RF_FAILED, "its LUN holds another pool, in the volume group %s; use that name, or a blank LUN",
                rf_pool_text(row, "vg_name"));
        return NULL;
    }
    return rows ? rf_format("%.*s", (int)strcspn(found, ","), found) : NULL;
}

/* As for a disk: no signature, and only zeros in the first and the last MiB. */
static int require_blank(const json_t *pool, const char *device, rf_error **err)
{
    rf_autofree char *found = rf_pool_ask(RF_ARGV("wipefs", "--noheadings", "--output=TYPE", device), NULL, err);
    rf_autofree char *ends = rf_alloc(2 * RF_MIB);
    if (!found)
        return -1;
    rf_autofd int fd = open(device, O_RDONLY | O_CLOEXEC);
    if (pread(fd, ends, RF_MIB, 0) != RF_MIB ||
        pread(fd, ends + RF_MIB, RF_MIB, lseek(fd, -(off_t)RF_MIB, SEEK_END)) != RF_MIB)
        return rf_fail(err, RF_FAILED, "cannot read its LUN %s", device);
    if (!*found && rf_all_zero(ends, 2 * RF_MIB))
        return 0;
    found[strcspn(found, "\n")] = '\0';
    return rf_fail(err, RF_FAILED, "its LUN holds data (%s); to destroy that, add \"%s\" to `storage.foreign.wipe`",
                   *found ? found : "unknown", rf_pool_text(pool, "wwn"));
}

static int mark(const json_t *pool, const char *former, bool consent, rf_error **err)
{
    const char *group = rf_pool_text(pool, "group");
    rf_autofree char *old = rf_format(TAG "%s", former), *new = rf_format(TAG "%s", rf_pool_text(pool, "token"));
    if (*former)
        return lvm(pool, RF_ARGV("vgchange", "--deltag", old, "--addtag", new, group), err);
    rf_autofree char *device = physical(pool, err);
    if (!device || (consent ? rf_pool_change(RF_ARGV("wipefs", "--all", device), NULL, NULL, err)
                            : require_blank(pool, device, err)) < 0)
        return -1;
    return lvm(pool, RF_ARGV("vgcreate", "--setautoactivation=n", "--addtag", new, group, device), err);
}

/* The LUN may have been enlarged. */
static int activate(const json_t *pool, rf_error **err)
{
    rf_autofree char *device = physical(pool, err);
    if (!device || lvm(pool, RF_ARGV("pvresize", device), err) < 0)
        return -1;
    return lvm(pool, RF_ARGV("vgchange", "--activate=y", rf_pool_text(pool, "group")), err);
}

static const struct rf_volume_ops thin = {false, list, directory, create_thin, grow, remove_volume};
static const struct rf_volume_ops thick = {true, list, directory, create_thick, grow, remove_volume};
static const struct rf_remote_ops iscsi = {rf_iscsi_login, token, mark, activate};

const struct rf_pool_ops rf_pool_lvm_thin = {.kind = "lvm-thin", .usage = thin_usage, .volumes = &thin};
const struct rf_pool_ops rf_pool_iscsi = {.kind = "iscsi", .usage = group_usage, .remote = &iscsi, .volumes = &thick};
