/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/data_disk.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

int rf_data_disks_listed(const struct rf_node_guest *guest, rf_error **err)
{
    struct rf_replica replica;
    if (rf_replica_on_drbd(guest->node->cluster, guest->asked->name, &replica) &&
        replica.disks > rf_guest_disk_count(guest))
        return rf_fail(err, RF_FAILED,
                       "disk %zu of %s is replicated but not in the profile; list it in `data_disks` again, or apply "
                       "`ha: false` before removing it",
                       replica.disks, guest->asked->name);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = rf_guest_disk_count(guest); i < RF_GUEST_DISKS_MAX; i++)
        if (rf_exists(disks.items[i].path))
            return rf_fail(err, RF_FAILED,
                           "disk %zu of %s is not in the profile; list it in `data_disks` again, or shut the guest "
                           "down, run 'sudo virsh detach-disk %s %s --config' if it is still attached, and add '.kept' "
                           "to that file's name; a rollback to a snapshot that includes the disk needs "
                           "it again",
                           i + 1, guest->asked->name, guest->asked->name, disks.items[i].path);
    return 0;
}

static bool is_recorded(const struct rf_node_guest *guest, size_t index)
{
    rf_autofree char *pool = rf_location_of(guest->node->root, guest->asked->name, index);
    return strcmp(pool, RF_MAIN_POOL) != 0;
}

bool rf_data_disks_left_profile(const struct rf_node_guest *guest)
{
    bool any = false;
    for (size_t i = rf_guest_disk_count(guest); i < RF_GUEST_DISKS_MAX; i++)
        any |= is_recorded(guest, i);
    return any;
}

/* By the definition or by a snapshot, for whose rollback the image may be put back. */
static bool is_referenced(const struct rf_node_guest *guest, const char *image)
{
    rf_autojson json_t *definition = rf_definition_read(guest->node->libvirt, guest->asked->name, NULL);
    rf_autosecret char *text = definition ? json_dumps(definition, JSON_COMPACT) : NULL;
    return !text || strstr(text, image);
}

/* Only an available pool shows that the image is gone. A volume's link dangles while the volume is inactive. */
static bool is_removed(const struct rf_node_guest *guest, size_t index)
{
    const char *root = guest->node->root, *name = guest->asked->name;
    rf_autofree char *pool = rf_location_of(root, name, index), *image = rf_pool_image(root, pool, name, index);
    struct stat status;
    return is_recorded(guest, index) && !rf_record_exists(rf_record(root, RF_REC_POOL_MOVE, name)) &&
           rf_pool_available(root, pool) && lstat(image, &status) < 0 && errno == ENOENT &&
           !is_referenced(guest, image);
}

int rf_data_disks_forget_removed(const struct rf_node_guest *guest, rf_error **err)
{
    for (size_t i = rf_guest_disk_count(guest); i < RF_GUEST_DISKS_MAX; i++)
        if (is_removed(guest, i) && rf_location_set(guest->node->root, guest->asked->name, i, RF_MAIN_POOL, err) < 0)
            return -1;
    return 0;
}

static enum rf_probe removed_probe(struct rf_step_env *env, const void *guest, rf_error **err)
{
    (void)env, (void)err;
    for (size_t i = rf_guest_disk_count(guest); i < RF_GUEST_DISKS_MAX; i++)
        if (is_removed(guest, i))
            return RF_PROBE_TODO;
    return RF_PROBE_DONE;
}

static int removed_apply(struct rf_step_env *env, const void *guest, rf_error **err)
{
    (void)env;
    return rf_data_disks_forget_removed(guest, err);
}

const struct rf_step_ops rf_step_removed_disks = {"removed-disks", removed_probe, removed_apply, NULL};

bool rf_disk_index_parse(const char *text, size_t *ret_index)
{
    char *end;
    *ret_index = strtoul(text ? text : "1", &end, 10) - 1;
    return !*end && *ret_index < RF_GUEST_DISKS_MAX;
}

int rf_disk_create_empty(rf_runner *runner, const char *path, uint64_t bytes, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64, bytes);
    if (rf_image_allocate(path, bytes, 0, err) < 0 ||
        rf_run_argv(runner, RF_ARGV("qemu-img", "create", "-q", "-f", "qcow2", path, size), err) < 0)
        return -1;
    return rf_disk_flush(path, err);
}

static enum rf_probe probe_one(struct rf_step_env *env, const struct rf_node_guest *guest, size_t index, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (!rf_exists(disks.items[index].path))
        return RF_PROBE_TODO;
    if (rf_guest_restoring(guest)) /* it cannot grow until then */
        return RF_PROBE_DONE;
    rf_autojson json_t *info = rf_image_info(env->runner, disks.items[index].path, true, err);
    if (!info) {
        rf_disk_loss_detect(guest);
        return RF_PROBE_ERROR;
    }
    return (uint64_t)rf_json_integer(info, "virtual-size", 0) >= rf_guest_disk_bytes(guest, index) ? RF_PROBE_DONE
                                                                                                   : RF_PROBE_TODO;
}

static enum rf_probe data_disks_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    enum rf_probe state = RF_PROBE_DONE;
    for (size_t i = 1; state == RF_PROBE_DONE && i < rf_guest_disk_count(arg); i++)
        state = probe_one(env, arg, i, err);
    return state;
}

/* The disk may have been put back after its pool was forgotten. */
static int refuse_stray(const struct rf_node_guest *guest, size_t index, rf_error **err)
{
    rf_autofree char *infix = rf_disk_infix(index), *file = rf_format("%s%s.qcow2", guest->asked->name, infix);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autojson json_t *found = rf_pool_files(guest->node->root, file);
    const char *stray = json_string_value(json_array_get(found, 0));
    if (!stray || !rf_guest_settled(guest))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "disk %zu of %s is not created empty, because %s may be that disk; to use it, %s to %s; "
                   "otherwise rename or delete it",
                   index + 1, guest->asked->name, stray,
                   rf_image_on_volume(stray) ? "copy it with 'qemu-img convert -O qcow2'" : "move it",
                   disks.items[index].path);
}

static int create(struct rf_step_env *env, const struct rf_node_guest *guest, size_t index, const char *path,
                  rf_error **err)
{
    const char *name = guest->asked->name;
    if (rf_guest_placement(guest) == RF_GUEST_HA && !rf_cluster_entry(guest->node->cluster, name).pool)
        return rf_fail(err, RF_FAILED, "the replica of disk %zu of %s is not up on this node; see `richtfest status`",
                       index + 1, name);
    const int defined = rf_guest_settled(guest) ? rf_guest_disk_defined(guest, index, err) : 0;
    if (defined > 0 || (rf_guest_settled(guest) && index < rf_disk_count_recorded(guest))) {
        rf_disk_loss_note(guest->node, name);
        if (rf_overlay_refuse_deleted(guest->node, name, err) < 0)
            return -1;
        if (rf_image_on_volume(path))
            return rf_fail(err, RF_FAILED,
                           "disk %zu of %s is missing (%s) and is not recreated because it was in use; restore "
                           "the link to its volume, or the guest's backup%s",
                           index + 1, name, path, rf_disk_loss_advice(guest));
        return rf_fail(err, RF_FAILED,
                       "disk %zu of %s is missing (%s) and is not recreated because it was in use; restore the file or "
                       "the guest's backup, or create an empty one with 'qemu-img create -f qcow2 %s 1M'%s",
                       index + 1, name, path, path, rf_disk_loss_advice(guest));
    }
    if (defined < 0 || rf_location_assign(guest, index, true, err) < 0 || refuse_stray(guest, index, err) < 0)
        return -1;
    rf_autoimage char *new = rf_node_new_image_path(guest->node, name, index);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (rf_pool_refuse_full(guest->node, disks.items[index].path, err) < 0 ||
        rf_disk_create_empty(env->runner, new, rf_guest_disk_bytes(guest, index), err) < 0 ||
        rf_disk_place(new, disks.items[index].path, err) < 0)
        return -1;
    rf_step_note(env, "created disk %zu of %s empty; partition and format it in the guest", index + 1, name);
    return 0;
}

static int grow(struct rf_step_env *env, const struct rf_node_guest *guest, size_t index, const char *path,
                rf_error **err)
{
    const uint64_t bytes = rf_guest_disk_bytes(guest, index);
    rf_autofree char *size = rf_format("%" PRIu64, bytes), *what = rf_format("grow%zu", index + 1);
    if (rf_snapshot_once(env, guest, what, size, err) < 0 ||
        rf_domain_grow_disk(env->runner, guest->node->libvirt, guest->asked->name, path, bytes, err) < 0)
        return -1;
    rf_step_note(env, "grew disk %zu of %s; grow its partition and file system in the guest", index + 1,
                 guest->asked->name);
    return rf_snapshot_spent(guest, what, err);
}

static int data_disks_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 1; i < rf_guest_disk_count(guest); i++) {
        const enum rf_probe state = probe_one(env, guest, i, err);
        if (state == RF_PROBE_ERROR || (state == RF_PROBE_TODO && (rf_exists(disks.items[i].path) ? grow : create)(
                                                                      env, guest, i, disks.items[i].path, err) < 0))
            return -1;
    }
    rf_pool_refresh(guest->node);
    return 0;
}

const struct rf_step_ops rf_step_data_disks = {"data-disks", data_disks_probe, data_disks_apply, NULL};
