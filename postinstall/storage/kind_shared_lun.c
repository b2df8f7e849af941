/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kind iscsi in cluster.pools: every change takes the LUN's lock, and LVM's tags hold the owners. */
#include "base/core/base64.h"
#include "base/core/memory.h"
#include "base/run/argv.h"
#include "postinstall/storage/iscsi.h"
#include "postinstall/storage/lun_lock.h"
#include "postinstall/storage/lun_mapping.h"
#include "postinstall/storage/volume_group.h"

#include <inttypes.h>
#include <string.h>

#define RECORD "owner.%s:"

enum { PART_CHARACTERS = 800 }; /* a tag has at most 1024 */

static char *full_name(const json_t *pool, const char *volume)
{
    return rf_format("%s/%s", rf_json_field(pool, "group"), volume);
}

static char *own_tag(const json_t *pool, const char *role)
{
    return rf_format("%s%s", role, rf_json_field(pool, "node"));
}

static void drop_tags(json_t *tags, const char *prefix)
{
    const char *tag;
    json_t *value;
    void *next;
    json_object_foreach_safe(tags, next, tag, value)
    {
        if (rf_starts_with(tag, prefix))
            json_object_del(tags, tag);
    }
}

static void add_difference(struct rf_argv *argv, const char *option, json_t *tags, const json_t *except)
{
    const char *tag;
    json_t *value;
    json_object_foreach(tags, tag, value)
    {
        if (!json_object_get(except, tag))
            rf_argv_list(argv, RF_ARGV(option, tag));
    }
}

/* Of a volume, or with NULL of the volume group. */
static int set_tags(const json_t *pool, const char *volume, json_t *present, json_t *wanted, rf_error **err)
{
    rf_autofree char *name = volume ? full_name(pool, volume) : rf_strdup(rf_json_field(pool, "group"));
    rf_autoargv struct rf_argv argv = {0};
    rf_argv_list(&argv, RF_ARGV(volume ? "lvchange" : "vgchange", name));
    add_difference(&argv, "--deltag", present, wanted);
    add_difference(&argv, "--addtag", wanted, present);
    rf_argv_add(&argv, NULL);
    return json_equal(present, wanted) ? 0 : rf_vg_change(pool, argv.words, err);
}

/* Takes the lock, and returns the tags of all volumes. */
static json_t *lock_volumes(const json_t *pool, struct rf_lun_lock *ret_lock, rf_error **err)
{
    return rf_lun_lock(pool, ret_lock, err) < 0 ? NULL : rf_lun_tags(pool, false, err);
}

static int fence_users(const json_t *pool, const struct rf_lun_lock *lock, json_t *tags, rf_error **err)
{
    rf_autofree char *own = own_tag(pool, RF_LUN_USER);
    const char *tag;
    json_t *value;
    json_object_foreach(tags, tag, value)
    {
        if (rf_starts_with(tag, RF_LUN_USER) && strcmp(tag, own) != 0 &&
            rf_lun_fence(lock, tag + strlen(RF_LUN_USER), err) < 0)
            return -1;
    }
    drop_tags(tags, RF_LUN_USER);
    return 0;
}

/* A device from before a fence is never revived, because a former QEMU may still have it open. */
static int use(const json_t *pool, const struct rf_lun_lock *lock, const char *volume, json_t *tags,
               enum rf_attach mode, rf_error **err)
{
    rf_autofree char *name = full_name(pool, volume);
    rf_autofree char *owner = own_tag(pool, RF_LUN_OWNER), *user = own_tag(pool, RF_LUN_USER);
    rf_autojson json_t *wanted = json_copy(tags);
    if (!tags)
        return rf_fail(err, RF_FAILED, "the volume %s does not exist", name);
    if ((!json_object_get(tags, user) && rf_lun_unmap(pool, volume, err) < 0) ||
        (mode == RF_ATTACH_SEIZE && fence_users(pool, lock, wanted, err) < 0))
        return -1;
    if (mode != RF_ATTACH_JOIN) {
        drop_tags(wanted, RF_LUN_OWNER);
        json_object_set(wanted, owner, json_true());
    }
    json_object_set(wanted, user, json_true());
    if (set_tags(pool, volume, tags, wanted, err) < 0)
        return -1;
    return rf_vg_change(pool, RF_ARGV("lvchange", "--activate=y", name), err);
}

static int leave(const json_t *pool, const char *volume, json_t *tags, rf_error **err)
{
    rf_autofree char *user = own_tag(pool, RF_LUN_USER);
    rf_autojson json_t *wanted = json_copy(tags);
    json_object_del(wanted, user);
    if (rf_lun_unmap(pool, volume, err) < 0)
        return -1;
    return tags ? set_tags(pool, volume, tags, wanted, err) : 0;
}

static int attach(const json_t *pool, const char *device, enum rf_attach mode, rf_error **err)
{
    const char *volume = strrchr(device, '/') + 1;
    rf_autolunlock struct rf_lun_lock lock = {0};
    rf_autojson json_t *volumes = lock_volumes(pool, &lock, err);
    return volumes ? use(pool, &lock, volume, json_object_get(volumes, volume), mode, err) : -1;
}

static int detach(const json_t *pool, const char *device, rf_error **err)
{
    const char *volume = strrchr(device, '/') + 1;
    rf_autolunlock struct rf_lun_lock lock = {0};
    rf_autojson json_t *volumes = lock_volumes(pool, &lock, err);
    return volumes ? leave(pool, volume, json_object_get(volumes, volume), err) : -1;
}

static char *record_part(json_t *tags, const char *guest, size_t number)
{
    rf_autofree char *prefix = rf_format(RECORD "%zu:", guest, number);
    const char *tag;
    json_t *value;
    json_object_foreach(tags, tag, value)
    {
        if (rf_starts_with(tag, prefix))
            return rf_strdup(tag + strlen(prefix));
    }
    return NULL;
}

static char *read_owner(const json_t *pool, const char *guest, rf_error **err)
{
    rf_autojson json_t *tags = rf_lun_tags(pool, true, err);
    rf_autofree char *encoded = rf_strdup("");
    size_t size;
    for (size_t number = 0; tags; number++) {
        rf_autofree char *part = record_part(tags, guest, number);
        if (!part)
            return rf_base64_decode(encoded, &size) ?: RF_STEAL(encoded);
        rf_append(&encoded, "%s", part);
    }
    return NULL;
}

static int write_owner(const json_t *pool, const char *guest, const char *text, rf_error **err)
{
    rf_autolunlock struct rf_lun_lock lock = {0};
    rf_autofree char *encoded = rf_base64_encode(text, strlen(text)), *prefix = rf_format(RECORD, guest);
    rf_autojson json_t *tags = rf_lun_lock(pool, &lock, err) < 0 ? NULL : rf_lun_tags(pool, true, err);
    rf_autojson json_t *wanted = json_copy(tags);
    if (!tags)
        return -1;
    drop_tags(wanted, prefix);
    for (size_t at = 0; at < strlen(encoded); at += PART_CHARACTERS) {
        rf_autofree char *tag = rf_format("%s%zu:%.*s", prefix, at / PART_CHARACTERS, PART_CHARACTERS, encoded + at);
        json_object_set(wanted, tag, json_true());
    }
    return set_tags(pool, NULL, tags, wanted, err);
}

static json_t *list(const json_t *pool, rf_error **err)
{
    rf_autojson json_t *volumes = rf_lun_tags(pool, false, err);
    json_t *names = volumes ? json_array() : NULL, *tags;
    const char *volume;
    json_object_foreach(volumes, volume, tags)
    {
        if (rf_lun_has_role(pool, tags, RF_LUN_OWNER))
            json_array_append_new(names, json_string(volume));
    }
    return names;
}

static int create(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64 "m", mebibytes);
    rf_autofree char *owner = own_tag(pool, RF_LUN_OWNER), *user = own_tag(pool, RF_LUN_USER);
    rf_autolunlock struct rf_lun_lock lock = {0};
    if (rf_lun_lock(pool, &lock, err) < 0)
        return -1;
    return rf_vg_change(pool,
                        RF_ARGV("lvcreate", "--size", size, "--name", volume, "--addtag", owner, "--addtag", user,
                                rf_json_field(pool, "group")),
                        err);
}

static int lock_own(const json_t *pool, const char *volume, struct rf_lun_lock *ret_lock, rf_error **err)
{
    rf_autojson json_t *volumes = lock_volumes(pool, ret_lock, err);
    if (volumes && !rf_lun_has_role(pool, json_object_get(volumes, volume), RF_LUN_OWNER))
        return rf_fail(err, RF_FAILED, "another node has taken it over");
    return volumes ? 0 : -1;
}

static int grow(const json_t *pool, const char *volume, uint64_t mebibytes, rf_error **err)
{
    rf_autolunlock struct rf_lun_lock lock = {0};
    return lock_own(pool, volume, &lock, err) < 0 ? -1 : rf_pool_iscsi.volumes->grow(pool, volume, mebibytes, err);
}

static int remove_volume(const json_t *pool, const char *volume, rf_error **err)
{
    rf_autolunlock struct rf_lun_lock lock = {0};
    return lock_own(pool, volume, &lock, err) < 0 ? -1 : rf_pool_iscsi.volumes->remove(pool, volume, err);
}

/* They then show as this node's orphans. */
static int adopt_volumes(const json_t *pool, const struct rf_lun_lock *lock, rf_error **err)
{
    rf_autojson json_t *volumes = rf_lun_tags(pool, false, err);
    const char *volume;
    json_t *tags;
    json_object_foreach(volumes, volume, tags)
    {
        if (use(pool, lock, volume, tags, RF_ATTACH_SEIZE, err) < 0)
            return -1;
    }
    return volumes ? 0 : -1;
}

/* A reservation would stop the host to which a wrong LUN belongs. A member may be creating the pool just now. */
static int require_usable(const json_t *pool, bool needs_blank, rf_error **err)
{
    rf_autofree char *device = rf_iscsi_device(pool, err);
    const bool usable = device && (!needs_blank || rf_iscsi_require_blank(pool, device, NULL) == 0);
    const int members = device ? rf_lun_has_members(device, err) : -1;
    return members < 0 ? -1 : usable || members ? 0 : rf_iscsi_require_blank(pool, device, err);
}

static int mark(const json_t *pool, const char *former, bool consent, rf_error **err)
{
    rf_autolunlock struct rf_lun_lock lock = {0};
    if (require_usable(pool, !*former && !consent, err) < 0 || rf_lun_lock(pool, &lock, err) < 0)
        return -1;
    rf_autofree char *found = rf_vg_token(pool, err);
    if (!found || strcmp(found, rf_json_field(pool, "token")) == 0)
        return found ? 0 : -1;
    if (strcmp(found, former) != 0)
        return rf_fail(err, RF_FAILED, "another installation has just taken the LUN");
    return *former && adopt_volumes(pool, &lock, err) < 0 ? -1 : rf_pool_iscsi.remote->mark(pool, former, consent, err);
}

/* A tag from before a reboot would get this node fenced for a volume that it does not use. */
static int activate(const json_t *pool, rf_error **err)
{
    rf_autolunlock struct rf_lun_lock lock = {0};
    rf_autojson json_t *volumes = lock_volumes(pool, &lock, err);
    const char *volume;
    json_t *tags;
    if (!volumes || rf_vg_change(pool, RF_ARGV("pvresize", lock.own.device), err) < 0)
        return -1;
    json_object_foreach(volumes, volume, tags)
    {
        if (rf_lun_has_role(pool, tags, RF_LUN_OWNER)
                ? use(pool, &lock, volume, tags, RF_ATTACH_OWN, err) < 0
                : !rf_lun_is_mapped(pool, volume) && leave(pool, volume, tags, err) < 0)
            return -1;
    }
    return 0;
}

static const struct rf_remote_ops remote = {rf_iscsi_login, rf_vg_token, mark, activate};
static const struct rf_volume_ops thick = {true, list, rf_vg_directory, create, grow, remove_volume};
static const struct rf_sharing_ops sharing = {read_owner, write_owner, NULL, attach, detach, rf_lun_keep_access};

const struct rf_pool_ops rf_pool_shared_lun = {.kind = "iscsi",
                                               .usage = rf_lun_usage,
                                               .remote = &remote,
                                               .volumes = &thick,
                                               .sharing = &sharing};
