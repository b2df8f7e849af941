/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/pool/start.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/tools/pool_mount.h"
#include "base/tools/zpool.h"
#include "raid/array/array.h"
#include "raid/disk/arrays.h"
#include "raid/disk/bootable.h"
#include "raid/inventory/inventory.h"
#include "raid/pool/content.h"
#include "raid/pool/zfs.h"
#include "raid/volume/encryption.h"
#include "raid/volume/luks.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { RECORD_MAX = 1 << 16 };

#define BY_PARTUUID "/dev/disk/by-partuuid"

static char *record_path(const struct rf_pool *pool)
{
    return rf_format(RF_STATE_POOLS "/%s.json", pool->name);
}

static json_t *load_record(const struct rf_pool *pool)
{
    rf_autofree char *path = record_path(pool);
    return rf_json_load(path, RECORD_MAX, NULL);
}

static json_t *members_in_sync(const struct rf_pool *pool)
{
    rf_autofree char *array = rf_format(RF_POOL_ARRAY_PREFIX "%s", pool->name);
    rf_autonames char **uuids = rf_sys_names("", BY_PARTUUID);
    json_t *members = json_array();
    for (char **uuid = uuids; uuid && *uuid; uuid++) {
        rf_autofree char *name = rf_sys_link("", BY_PARTUUID "/%s", *uuid);
        rf_autofree char *attribute = rf_format("md/dev-%s/state", name ?: "");
        rf_autofree char *state = rf_array_attribute("", array, attribute);
        if (state && strstr(state, "in_sync") && !strstr(state, "faulty"))
            json_array_append_new(members, json_string(*uuid));
    }
    return members;
}

/* NULL if the stored one is current. An array that has stopped leaves the list as it was. */
static json_t *changed_record(const struct rf_pool *pool)
{
    rf_autojson json_t *stored = load_record(pool),
                       *members = rf_pool_is_array(pool)
                                      ? members_in_sync(pool)
                                      : rf_zfs_in_sync(pool->name, json_object_get(stored, "members"));
    if (stored && (!json_array_size(members) || json_equal(members, json_object_get(stored, "members"))))
        return NULL;
    json_t *record = json_incref(stored) ?: json_pack("{s:i,s:s}", "format", 1, "kind", rf_pool_kind_name(pool->kind));
    json_object_set(record, "members", members);
    return record;
}

static int store_record(const struct rf_pool *pool, const rf_layout *layout, rf_error **err)
{
    rf_autojson json_t *record = changed_record(pool);
    if (record && layout && pool->kind == RF_POOL_LVM_THIN)
        json_object_update_new(
            record, json_pack("{s:s,s:s}", "group", layout->images.group, "device", layout->images.physical));
    rf_autofree char *path = record_path(pool), *text = record ? rf_json_text(record) : NULL;
    if (!text)
        return 0;
    return rf_make_dirs(RF_STATE_POOLS, 0700, err) < 0 ? -1 : rf_write_file(path, text, strlen(text), 0600, err);
}

int rf_pool_record(const struct rf_pool *pool, rf_error **err)
{
    return store_record(pool, NULL, err);
}

void rf_pool_record_zfs(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->storage.pools_count; i++)
        if (profile->storage.pools[i].kind == RF_POOL_ZFS && rf_pool_mounted(profile->storage.pools[i].name))
            rf_pool_record(&profile->storage.pools[i], NULL);
}

/* md and ZFS would start the half of a mirror that dropped out weeks ago, and the guests would run on their old data.
 * `devices` has a line for each member that is present. */
static int refuse_stale(const struct rf_pool *pool, const char *devices, rf_error **err)
{
    rf_autojson json_t *record = load_record(pool);
    const json_t *members = json_object_get(record, "members");
    for (size_t i = 0; devices && i < json_array_size(members); i++) {
        rf_autofree char *line = rf_format("%s\n", json_string_value(json_array_get(members, i)) ?: "");
        if (strstr(devices, line))
            return 0;
    }
    if (!json_array_size(members))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "its only disks had dropped out of the array, and hold outdated data; connect the others, or accept "
                   "the loss with 'richtfest pool start %s --stale'",
                   pool->name);
}

/* An array that lacks too many members stays inactive, and would keep the next attempt from opening them. */
static int assemble(struct rf_step_env *env, const struct rf_pool *pool, const struct rf_layout_array *array,
                    bool stale, rf_error **err)
{
    rf_autoarraystate struct rf_array_state state = {0};
    if (rf_array_look("", array, &state, err) < 0)
        return -1;
    if (state.running)
        return 0;
    if (!state.ours)
        return rf_fail(err, RF_FAILED, "no disk has the superblock of array %s; nothing was written", array->name);
    rf_autofree char *devices = NULL;
    for (size_t i = 0; i < state.count; i++)
        if (state.members[i].content == RF_ARRAY_OURS)
            rf_append(&devices, "%s\n", state.members[i].device);
    if (!stale && refuse_stale(pool, devices, err) < 0)
        return -1;
    for (size_t i = 0; i < state.count; i++) {
        rf_autofree char *holder = state.members[i].holder ? rf_format("/dev/%s", state.members[i].holder) : NULL;
        if (holder)
            rf_run_argv(env->runner, RF_ARGV("mdadm", "--stop", holder), NULL);
    }
    if (rf_array_start(env, array, &state, err) == 0)
        return rf_wait_devices(env, RF_ARGV(array->device), err);
    rf_run_argv(env->runner, RF_ARGV("mdadm", "--stop", array->device), NULL);
    return rf_wrap(err, "cannot start array %s (see " RF_DOCS "/how-to/pools.md#a-pool-does-not-start)", array->name);
}

/* Returns the device with the file system, borrowed; or NULL. */
static const char *unlock(struct rf_step_env *env, const struct rf_pool *pool, const rf_layout *layout, const char *key,
                          rf_error **err)
{
    const struct rf_layout_encryption *encryption = &layout->encryption;
    rf_autoluks struct rf_luks_state state = {0};
    if (rf_luks_look(encryption, &state, err) < 0)
        return NULL;
    if (state.content != RF_LUKS_COMPLETE && encryption->unlock == RF_UNLOCK_NONE)
        return layout->data.device;
    if (state.content != RF_LUKS_COMPLETE)
        rf_fail(err, RF_BAD_MACHINE, "the node is encrypted, but array %s has no LUKS header", layout->data.name);
    else if (rf_encryption_open(env, encryption, key, err) < 0)
        rf_wrap(err,
                "cannot unlock it (run 'richtfest pool start %s --key' with the key from 'richtfest secrets show "
                "storage/%s')",
                pool->name, layout->data.name);
    else if (rf_encryption_use(env, encryption, err) == 0)
        return encryption->device;
    return NULL;
}

static int start_array(struct rf_step_env *env, const struct rf_pool *pool, const rf_layout *layout,
                       const struct rf_pool_start *options, rf_error **err)
{
    if (assemble(env, pool, &layout->data, options->stale, err) < 0)
        return -1;
    const char *device = unlock(env, pool, layout, options->key, err);
    return device ? rf_pool_content(pool)->mount(env, pool->name, layout, device, err) : -1;
}

/* It runs without a disk that stays locked, if it can. */
static int start_zfs(struct rf_step_env *env, const struct rf_pool *pool, const rf_layout *layout,
                     const struct rf_pool_start *options, rf_error **err)
{
    rf_autoerror rf_error *locked = NULL;
    rf_separate_unlock(env, layout, NULL, &locked);
    rf_autofree char *devices = NULL, *why = rf_error_text(locked);
    for (size_t i = 0; i < layout->disks_count; i++)
        if (layout->disks[i].committed && rf_exists(rf_separate_device(&layout->disks[i])))
            rf_append(&devices, "%s\n", rf_separate_device(&layout->disks[i]));
    if ((options->stale || refuse_stale(pool, devices, why ? NULL : err) == 0) &&
        rf_zfs_mount(env, pool->name, layout, why ? NULL : err) == 0)
        return 0;
    return why ? rf_fail(err, RF_FAILED, "%s", why) : -1;
}

/* Touching the file system of a suspended zpool would hang. */
static int require_io(const struct rf_pool *pool, rf_error **err)
{
    const bool asks = pool->kind == RF_POOL_ZFS && rf_pool_mounted(pool->name);
    rf_autojson json_t *status = asks ? rf_zpool_status(pool->name, err) : NULL;
    return asks && !status ? -1 : 0;
}

static int bring_up(struct rf_step_env *env, const struct rf_pool *pool, const rf_layout *layout,
                    const struct rf_pool_start *options, rf_error **err)
{
    rf_autofree char *place = rf_format(RF_POOLS_DIR "/%s", pool->name);
    rf_autofree char *images = rf_format("%s/" RF_POOL_IMAGES, place);
    struct stat status;
    if (stat(place, &status) < 0 && errno == EIO)
        return rf_fail(err, RF_FAILED, "its file system has shut down after an I/O error; check its disks, and reboot");
    if (rf_is_mounted(place) && rf_exists(images))
        return 0;
    if (!layout)
        return rf_fail(err, RF_FAILED, "its disks are missing, or do not fit the profile; see 'richtfest status'");
    if ((rf_pool_is_array(pool) ? start_array : start_zfs)(env, pool, layout, options, err) < 0)
        return -1;
    return rf_make_dirs(images, 0711, err);
}

int rf_pool_start(struct rf_step_env *env, const struct rf_pool *pool, const rf_layout *layout,
                  const struct rf_pool_start *options, rf_error **err)
{
    if (require_io(pool, err) < 0 || bring_up(env, pool, layout, options, err) < 0)
        return rf_wrap(err, "pool %s is unavailable", pool->name);
    return store_record(pool, layout, err);
}

static enum rf_probe record_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autojson json_t *record = changed_record(((const struct rf_disk_pool *)arg)->asked);
    (void)env, (void)err;
    return record ? RF_PROBE_TODO : RF_PROBE_DONE;
}

static int record_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    return rf_pool_record(((const struct rf_disk_pool *)arg)->asked, err);
}

/* A rebuild may end at any moment, so the record is not compared again. */
static int record_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autofree char *path = record_path(((const struct rf_disk_pool *)arg)->asked);
    (void)env;
    return rf_exists(path) ? 0 : rf_fail(err, RF_FAILED, "%s was not written", path);
}

static enum rf_probe start_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    rf_autofree char *place = rf_format(RF_POOLS_DIR "/%s", ((const struct rf_disk_pool *)arg)->asked->name);
    rf_autofree char *images = rf_format("%s/" RF_POOL_IMAGES, place);
    if (require_io(((const struct rf_disk_pool *)arg)->asked, NULL) < 0)
        return RF_PROBE_TODO;
    return rf_is_mounted(place) && rf_exists(images) ? record_probe(env, arg, err) : RF_PROBE_TODO;
}

static int start_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_disk_pool *pool = arg;
    return rf_pool_start(env, pool->asked, pool->present ?: pool->wanted, &(struct rf_pool_start){0}, err);
}

const struct rf_step_ops rf_step_pool_start = {"pool-start", start_probe, start_apply, record_verify};
const struct rf_step_ops rf_step_pool_record = {"pool-record", record_probe, record_apply, record_verify};

static enum rf_probe mark_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    bool marked = false;
    (void)env;
    if (rf_bootable_read(arg, &marked, err) < 0)
        return RF_PROBE_ERROR;
    return marked ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int mark_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    return rf_bootable_mark(arg, err);
}

const struct rf_step_ops rf_step_pool_mark = {"pool-mark", mark_probe, mark_apply, NULL};
