/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/target.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/kept.h"
#include "postinstall/libvirt/added_devices.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/migration.h"
#include "postinstall/libvirt/platform.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/capacity.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/network/isolation_lan.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <fcntl.h>
#include <net/if.h>
#include <string.h>
#include <sys/stat.h>

static bool same_move(const struct rf_move *move, const json_t *args)
{
    return json_equal(json_object_get(move->journal, "id"), json_object_get(args, "id"));
}

static int require_move(const struct rf_move *move, const json_t *args, rf_error **err)
{
    return same_move(move, args) ? 0 : rf_fail(err, RF_FAILED, "there is no copy of %s from this move", move->name);
}

/* A placement that has left the source proves that the move was recorded, wherever the guest is by now. */
static bool recorded(const struct rf_move *move, const json_t *args)
{
    const char *source = rf_json_string(args, "from"), *placement = rf_cluster_placement(move->cluster, move->name);
    return source && placement && strcmp(source, placement) != 0;
}

static int refuse_shortage(const struct rf_move *move, const char *what, uint64_t needed, uint64_t left, rf_error **err)
{
    rf_autofree char *needs = rf_size_text_binary_versus(needed, left), *has = rf_size_text_binary_versus(left, needed);
    return rf_fail(err, RF_BAD_MACHINE, "not enough %s: %s needs %s, and %s is available", what, move->name, needs,
                   has);
}

static const char *pool_for(const json_t *args, size_t index)
{
    return json_string_value(json_array_get(json_object_get(args, "pools"), index)) ?: RF_MAIN_POOL;
}

/* Where a disk will be once the move is prepared. */
static char *future_disk(const struct rf_move *move, const json_t *args, size_t index)
{
    return rf_pool_image(move->model->root, pool_for(args, index), move->name, index);
}

static int require_pools(const struct rf_move *move, rf_error **err)
{
    return rf_pool_there(move->model, err) < 0 ? -1 : rf_location_require(move->model->root, move->name, err);
}

static int check_pools(const struct rf_move *move, const json_t *args, rf_error **err)
{
    rf_autopoolshare struct rf_pool_share share = {0};
    char *disks[RF_GUEST_DISKS_MAX] = {0};
    uint64_t bytes[RF_GUEST_DISKS_MAX] = {0};
    const size_t count = json_object_get(args, "pools") ? rf_move_disk_count(args) : 0;
    if (move->ops->pooled) {
        rf_autojson json_t *record = rf_owner_load_complete(rf_json_field(args, "pool"), move->name, err);
        return record ? 0 : -1;
    }
    for (size_t i = 0; i < count; i++)
        if (rf_pool_require(move->model->root, pool_for(args, i), err) < 0 ||
            rf_pool_require_listed(move->model->root, pool_for(args, i), err) < 0)
            return rf_wrap(err, "choose another pool with --pool");
    for (size_t i = 0; i < count; i++) {
        disks[i] = future_disk(move, args, i);
        bytes[i] = (uint64_t)json_integer_value(json_array_get(json_object_get(args, "sizes"), i));
    }
    const int result = count ? rf_pool_need_disks(move->env, move->model, disks, bytes, count, &share, err) : 0;
    for (size_t i = 0; i < count; i++)
        free(disks[i]);
    return result;
}

static int check_room(const struct rf_move *move, const json_t *args, rf_error **err)
{
    const uint64_t bytes = json_object_get(args, "pools") ? 0 : (uint64_t)rf_json_integer(args, "bytes", 0);
    const uint64_t memory = (uint64_t)rf_json_integer(args, "memory", 0) + RF_GUEST_OVERHEAD;
    rf_autofree char *disk = future_disk(move, args, 0);
    rf_autopoolshare struct rf_pool_share share = {0};
    uint64_t left = 0;
    if (rf_pool_reserve(move->env, move->model, disk, bytes, &share, err) < 0 ||
        rf_domain_memory_left(move->model, &left, err) < 0)
        return -1;
    if (share.bytes < bytes)
        return refuse_shortage(move, "disk space", bytes, share.bytes, err);
    if (rf_json_true(args, "running") && left < memory)
        return refuse_shortage(move, "memory", memory, left, err);
    return 0;
}

/* A boot environment that was deployed while the guest was here still defines it after it has left. */
static bool is_leftover(const struct rf_move *move)
{
    return rf_definition_has_uuid(move->model->libvirt, move->name, rf_node_guest_named(move->model, move->name)->uuid);
}

static int check_vacant(const struct rf_move *move, const json_t *args, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
        return -1;
    if (rf_move_has_journal(move, RF_MOVE_SOURCE) || rf_move_has_journal(move, RF_MOVE_TARGET))
        return rf_fail(err, RF_BAD_MACHINE, "an earlier move of %s is unfinished; run 'richtfest cluster sync' there",
                       move->name);
    rf_autojson json_t *unfinished = rf_operation_load(move->model->root, move->name);
    if (unfinished && !rf_operation_shared(unfinished))
        return rf_fail(err, RF_BAD_MACHINE,
                       "an earlier operation on %s is unfinished; run 'richtfest guest abandon %s' there", move->name,
                       move->name);
    if (status.active || (status.defined && !move->ops->shared && !is_leftover(move)))
        return rf_fail(err, RF_BAD_MACHINE, "another virtual machine is named %s; rename or remove it", move->name);
    for (size_t i = 0; rf_move_copies(move) && i < rf_move_disk_count(args); i++) {
        rf_autofree char *disk = future_disk(move, args, i), *former = rf_move_disk(move, i);
        if (rf_exists(disk) || rf_exists(former))
            return rf_fail(err, RF_BAD_MACHINE, "%s exists already; rename or remove it",
                           rf_exists(disk) ? disk : former);
        rf_image_identity_forget(disk);
    }
    return 0;
}

/* Without its firewall rules, the guest's LAN NIC would pass nothing. */
static int check_lan(const struct rf_move *move, rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(move->model, move->name);
    char device[IF_NAMESIZE] = "";
    if (!guest->asked->bridge)
        return 0;
    if (guest->bridge)
        rf_bridge_device(guest->bridge, device);
    if (!if_nametoindex(device) || !rf_lan_admits(guest, move->env->runner))
        return rf_fail(err, RF_BAD_MACHINE, "the bridge `%s` is not set up for %s; run 'richtfest apply --node' there",
                       guest->asked->bridge, move->name);
    return 0;
}

static int check(struct rf_move *move, const json_t *args, rf_error **err)
{
    rf_libvirt *libvirt = move->model->libvirt;
    if (!rf_node_guest_named(move->model, move->name))
        return rf_fail(err, RF_BAD_MACHINE, "the profile has no usable guest %s; run 'richtfest apply --node' there",
                       move->name);
    if ((move->journal && rf_target_recover(move, err) < 0) || rf_move_identify(move, args, err) < 0 ||
        require_pools(move, err) < 0 || rf_migration_check_target(libvirt, err) < 0 ||
        check_pools(move, args, err) < 0 || check_vacant(move, args, err) < 0 || check_lan(move, err) < 0)
        return -1;
    if (move->ops->live && rf_platform_check(libvirt, json_object_get(args, "platform"), err) < 0)
        return rf_wrap(err, "%s can only move here with --offline", move->name);
    return check_room(move, args, err);
}

int rf_target_check(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    if (check(move, args, err) < 0)
        return -1;
    if (!json_object_get(args, "pools"))
        return 0;
    *ret_result = json_pack("{s:[]}", "volumes");
    for (size_t i = 0; i < rf_move_disk_count(args); i++) {
        rf_autofree char *disk = future_disk(move, args, i);
        json_array_append_new(json_object_get(*ret_result, "volumes"), json_boolean(rf_image_on_volume(disk)));
    }
    return 0;
}

/* A guest that was off boots with this node's CPU and machine type if its former ones are not available. Returns as
 * rf_added_devices_keep. */
static char *adapt_definition(const struct rf_move *move, json_t *journal)
{
    const struct rf_node_guest *guest = rf_node_guest_named(move->model, move->name);
    json_t *definition = json_object_get(journal, "definition");
    if (!guest || move->ops->live ||
        rf_platform_check(move->model->libvirt, json_object_get(journal, "platform"), NULL) == 0)
        return NULL;
    rf_autoxml xmlDoc *document = rf_domain_xml(guest, false);
    char *dropped = rf_added_devices_keep(guest, rf_json_string(definition, "domain"), document);
    rf_autofree char *xml = rf_xml_text(document);
    json_object_set_new(definition, "domain", json_string(xml));
    return dropped;
}

static int install_firmware(const struct rf_move *move, const json_t *args, rf_error **err)
{
    rf_autofirmware struct rf_firmware place = rf_move_firmware(move);
    if (rf_firmware_write(args, &place, err) < 0)
        return -1;
    return rf_move_keeps_snapshots(move) ? 0 : rf_firmware_drop_snapshots(move->env->runner, &place, err);
}

static int remove_firmware(const struct rf_move *move, rf_error **err)
{
    rf_autofirmware struct rf_firmware place = rf_move_firmware(move);
    return rf_firmware_remove(&place, err);
}

static int create_blank(const struct rf_move *move, const char *disk, const json_t *size, rf_error **err)
{
    if (!rf_image_on_volume(disk))
        return rf_write_file(disk, "", 0, 0600, err);
    if (move->ops->live)
        return rf_image_allocate(disk, (uint64_t)rf_json_integer(size, "capacity", 0), 0, err);
    return rf_image_allocate(disk, (uint64_t)rf_json_integer(size, "bound", 0),
                             (uint64_t)rf_json_integer(size, "length", 0), err);
}

static int create_disk(const struct rf_move *move, const json_t *args, size_t index, rf_error **err)
{
    const json_t *capacity = json_array_get(json_object_get(args, "capacities"), index);
    rf_autofree char *disk = future_disk(move, args, index);
    rf_autofree char *size =
        rf_format("%lld", json_integer_value(capacity ? capacity : json_object_get(args, "capacity")));
    if (rf_location_set(move->model->root, move->name, index, pool_for(args, index), err) < 0 ||
        create_blank(move, disk, json_array_get(json_object_get(args, "images"), index), err) < 0)
        return -1;
    if (!move->ops->live)
        return 0;
    return rf_run_argv(move->env->runner, RF_ARGV("qemu-img", "create", "-q", "-f", "qcow2", disk, size), err);
}

int rf_target_prepare(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    if (check(move, args, err) < 0)
        return -1;
    json_decref(move->journal);
    move->journal = json_deep_copy(args);
    json_object_del(move->journal, "nvram");
    json_object_del(move->journal, "tpm");
    if (!rf_move_intended(move))
        return rf_fail(err, RF_FAILED, "the cluster does not list this move of %s", move->name);
    if (!rf_guest_settled(rf_node_guest_named(move->model, move->name))) /* it would be provisioned again */
        return rf_fail(err, RF_FAILED, "the records of %s have not arrived; run 'richtfest cluster sync'", move->name);
    if (rf_move_note(move, "arrived", json_false(), err) < 0 ||
        (!move->ops->shared && rf_definition_forget(move->model->libvirt, move->name, err) < 0) ||
        remove_firmware(move, err) < 0 || install_firmware(move, args, err) < 0)
        return -1;
    for (size_t i = 0; rf_move_copies(move) && i < rf_move_disk_count(args); i++)
        if (create_disk(move, args, i, err) < 0)
            return -1;
    return rf_move_attach(move, RF_ATTACH_JOIN, err);
}

/* The sizes of the images that are there. */
static json_t *image_sizes(const struct rf_move *move)
{
    json_t *sizes = json_array();
    for (size_t i = 0; i < rf_move_disk_count(move->journal); i++) {
        rf_autofree char *disk = rf_move_disk(move, i);
        struct stat status;
        if (stat(disk, &status) == 0)
            json_array_append_new(sizes, json_integer(status.st_size));
    }
    return sizes;
}

/* The source deletes its own disks once the guest has arrived. */
static bool has_lost_images(const struct rf_move *move)
{
    if (!rf_move_copies(move))
        return false;
    rf_autojson json_t *sizes = image_sizes(move);
    const json_t *received = json_object_get(move->journal, "received");
    return json_array_size(sizes) < rf_move_disk_count(move->journal) || (received && !json_equal(received, sizes));
}

int rf_target_checksum(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    char hex[RF_SHA256_HEX];
    const size_t index = (size_t)rf_json_integer(args, "disk", 0);
    if (require_move(move, args, err) < 0)
        return -1;
    if (index >= rf_move_disk_count(move->journal))
        return rf_fail(err, RF_FAILED, "this move of %s has no disk %zu", move->name, index + 1);
    rf_autofree char *disk = rf_move_disk(move, index);
    if (rf_disk_flush(disk, err) < 0 ||
        (!index && rf_move_note(move, "received", image_sizes(move), err) < 0)) /* all are sent by now */
        return -1;
    rf_lock_release(&move->lock); /* a source that has given up must not wait for this */
    rf_autofd int fd = open(disk, O_RDONLY | O_CLOEXEC);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* read the disks, not the page cache */
    const uint64_t length = rf_image_on_volume(disk) ? (uint64_t)rf_json_integer(args, "length", 0) : RF_TO_THE_END;
    if (rf_sha256_head(disk, length, hex, NULL, NULL, err) < 0)
        return -1;
    *ret_result = json_pack("{s:s}", "sha256", hex);
    return 0;
}

static int own_state(const struct rf_move *move, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_move_flag(move, "arrived"))
        return RF_PEER_ARRIVED;
    if (rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
        return -1;
    if (status.running)
        return RF_PEER_ARRIVED;
    if (require_pools(move, err) < 0)
        return -1;
    if (has_lost_images(move))
        return RF_PEER_NOTHING;
    return status.received ? RF_PEER_PAUSED : RF_PEER_RECEIVING;
}

int rf_target_state(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    int state = recorded(move, args) ? RF_PEER_ARRIVED : RF_PEER_NOTHING;
    if (state == RF_PEER_NOTHING && same_move(move, args) && (state = own_state(move, err)) < 0)
        return -1;
    *ret_result = json_pack("{s:i}", "state", state);
    return 0;
}

static int start(const struct rf_move *move, bool first, rf_error **err)
{
    rf_libvirt *libvirt = move->model->libvirt;
    struct rf_domain_status status;
    if (rf_domain_status(libvirt, move->name, &status, err) < 0)
        return -1;
    if (status.active)
        return rf_domain_resume(libvirt, move->name, err);
    if (move->ops->shared)
        return 0;
    if (rf_move_flag(move, "running"))
        return rf_domain_boot(libvirt, move->name, err);
    if (first) /* at worst the guest is started by the next run */
        rf_domain_mark_off(libvirt, move->name, NULL);
    return 0;
}

/* A guest that fails to start has arrived all the same: its disk may have been written here. */
static int take_over(struct rf_move *move, json_t **ret_result, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    const bool first = !rf_move_flag(move, "arrived");
    rf_autojson json_t *adapted = json_deep_copy(move->journal);
    if (require_pools(move, err) < 0 || (first && rf_move_note(move, "arrived", json_true(), err) < 0) ||
        rf_move_attach(move, RF_ATTACH_OWN, err) < 0)
        return -1;
    rf_autofree char *dropped = adapt_definition(move, adapted);
    if (rf_definition_write(move->model->libvirt, json_object_get(adapted, "definition"), err) < 0)
        return -1;
    rf_autofree char *why = start(move, first, &error) < 0 ? rf_error_text(error) : NULL;
    if (ret_result && (why || dropped))
        *ret_result = json_pack("{s:s*,s:s*}", "not_started", why, "dropped", dropped);
    else if (dropped)
        rf_step_note(move->env, "%s", dropped);
    rf_pool_refresh(move->model);
    return 0;
}

int rf_target_arrive(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    struct rf_domain_status status;
    if (recorded(move, args))
        return 0;
    if (require_move(move, args, err) < 0 || rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
        return -1;
    if (!status.running && !rf_move_flag(move, "arrived") && has_lost_images(move))
        return rf_fail(err, RF_FAILED, "a disk of %s was removed or changed on the target", move->name);
    if (!status.active && !rf_move_flag(move, "arrived") && install_firmware(move, args, err) < 0)
        return -1;
    return take_over(move, ret_result, err);
}

/* `kept` is the beginning of the names that the disks get, or NULL to delete them. */
static int discard_disks(const struct rf_move *move, const struct rf_kept *kept, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(move->model, move->name);
    for (size_t i = rf_move_disk_count(move->journal); i < RF_GUEST_DISKS_MAX; i++)
        free(RF_STEAL(disks.items[i].image));
    if (kept && rf_exists(disks.items[0].image))
        rf_kept_describe(kept, disks.items[0].image, 0);
    rf_autojson json_t *stored = kept ? rf_kept_store(kept, &disks, RF_KEPT_BOOT_FIRST, err) : json_array();
    for (size_t i = 0; stored && i < rf_move_disk_count(move->journal); i++)
        if (rf_image_remove(disks.items[i].image, err) < 0)
            return -1;
    return stored ? 0 : -1;
}

static int discard(const struct rf_move *move, const struct rf_kept *kept, rf_error **err)
{
    if (move->ops->pooled)
        return rf_move_detach(move, err) < 0 ? -1 : rf_move_forget(move, err);
    if (rf_domain_kill(move->model->libvirt, move->name, err) < 0)
        return -1;
    if (move->ops->shared)
        return rf_move_forget(move, err);
    if (require_pools(move, err) < 0 || (!kept && remove_firmware(move, err) < 0))
        return -1;
    if (discard_disks(move, kept, err) < 0)
        return -1;
    rf_pool_refresh(move->model);
    return rf_location_forget(move->model->root, move->name, NULL, err) < 0 ? -1 : rf_move_forget(move, err);
}

int rf_target_discard(struct rf_move *move, const json_t *args, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    if (!same_move(move, args))
        return 0;
    const int state = own_state(move, err);
    if (state == RF_PEER_ARRIVED)
        return rf_fail(err, RF_FAILED, "%s has been taken over here", move->name);
    const bool received = json_object_get(move->journal, "received");
    const bool complete = state == RF_PEER_PAUSED || (state == RF_PEER_RECEIVING && received);
    const bool was_complete = complete || received || (state == RF_PEER_NOTHING && move->ops->live);
    const bool keep = rf_json_true(args, "keep") || (was_complete && rf_json_true(args, "source_lost"));
    rf_autofree char *stamp = rf_format("%s%s", complete ? "" : RF_KEPT_UNVERIFIED, rf_move_text(move, "id"));
    const struct rf_kept kept = rf_kept_named(move->model, move->name, RF_KEPT_MOVE, stamp);
    return state < 0 ? -1 : discard(move, keep ? &kept : NULL, err);
}

int rf_target_recover(struct rf_move *move, rf_error **err)
{
    const int own = own_state(move, err);
    if (own < 0)
        return -1;
    const struct rf_move_target_state state = {
        .shared = move->ops->shared,
        .arrived = own == RF_PEER_ARRIVED,
        .intended = rf_move_intended(move),
        .at_source = rf_move_placed(move, rf_move_text(move, "from")),
        .here = rf_move_placed(move, move->cluster->self->id),
    };
    switch (rf_move_target_action(&state)) {
    case RF_MOVE_COMPLETE:
        if (!rf_cluster_confirmed(move->cluster))
            break;
        return take_over(move, NULL, err) < 0 || rf_move_commit(move, err) < 0 ? -1 : rf_move_forget(move, err);
    case RF_MOVE_UNDO:
        return discard(move, NULL, err);
    case RF_MOVE_CLEAN:
        return rf_move_forget(move, err);
    case RF_MOVE_WAIT:
        break;
    }
    return 0;
}
