/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/source.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/disk.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/migration.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/libvirt/platform.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/libvirt/storage/relocate.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <time.h>

enum { POLL_MS = 500 };

static uint64_t bytes_to_copy(const struct rf_move *move, const struct rf_guest_disks *disks)
{
    uint64_t bytes = 0;
    for (size_t i = 0; rf_move_copies(move) && !move->ops->seeded && i < disks->count; i++)
        bytes += rf_pool_taken_by(disks->items[i].image);
    return bytes;
}

/* Only for a move that involves pools. */
static json_t *sizes_to_copy(const struct rf_move *move, const struct rf_guest_disks *disks)
{
    json_t *sizes = json_object_get(move->journal, "pools") ? json_array() : NULL;
    for (size_t i = 0; sizes && i < disks->count; i++)
        json_array_append_new(sizes, json_integer((json_int_t)rf_pool_taken_by(disks->items[i].image)));
    return sizes;
}

/* What the target must provide. */
static json_t *needs(const struct rf_move *move, rf_error **err)
{
    rf_libvirt *libvirt = move->model->libvirt;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(move->model, move->name);
    rf_autojson json_t *capacities = json_array();
    const bool sized = move->ops->live && rf_move_copies(move);
    uint64_t memory = 0;
    if (rf_migration_check_disks(libvirt, move->name, &disks, move->ops->live, sized ? capacities : NULL, err) < 0 ||
        rf_domain_memory(libvirt, move->name, move->ops->live, &memory, err) < 0)
        return NULL;
    json_t *platform = rf_platform_of_domain(libvirt, move->name, move->ops->live, err);
    if (!platform)
        return NULL;
    /* libvirt's comparison can reject the very CPU that a guest runs on; then only the vendors are compared. */
    if (json_object_get(platform, "cpu") && rf_platform_check(libvirt, platform, NULL) < 0) {
        rf_autofree char *group = rf_platform_group(platform);
        json_object_set_new(platform, "group", json_string(group));
        json_object_del(platform, "cpu");
    }
    /* "capacity" is for a target of level 0. */
    return json_pack("{s:i,s:O,s:O*,s:I,s:I,s:o,s:b,s:O*,s:o*,s:O*}", "disks", (int)disks.count, "capacities",
                     capacities, "capacity", json_array_get(capacities, 0), "bytes",
                     (json_int_t)bytes_to_copy(move, &disks), "memory", (json_int_t)memory, "platform", platform,
                     "running", rf_move_flag(move, "running"), "pools", json_object_get(move->journal, "pools"),
                     "sizes", sizes_to_copy(move, &disks), "pool", json_object_get(move->journal, "pool"));
}

int rf_source_check(struct rf_move *move, rf_error **err)
{
    json_t *args = needs(move, err);
    rf_autojson json_t *result = NULL;
    if (!args || rf_move_call(move, "move-check", args, RF_MOVE_CALL_SECONDS, &result, err) < 0)
        return -1;
    json_object_set(move->journal, "volumes", json_object_get(result, "volumes"));
    return 0;
}

/* For the target's volumes. */
static int add_image_sizes(const struct rf_move *move, json_t *args, rf_error **err)
{
    rf_autojson json_t *sizes = json_array();
    for (size_t i = 0; i < json_array_size(json_object_get(args, "pools")); i++) {
        rf_autofree char *disk = rf_move_disk(move, i);
        struct rf_image_size size;
        if (rf_image_size(disk, &size, err) < 0)
            return -1;
        json_array_append_new(sizes, json_pack("{s:I,s:I,s:I}", "capacity", (json_int_t)size.capacity, "length",
                                               (json_int_t)size.length, "bound", (json_int_t)size.bound));
    }
    json_object_set(args, "images", sizes);
    return 0;
}

static json_t *read_firmware(const struct rf_move *move, rf_error **err)
{
    rf_autofirmware struct rf_firmware place = rf_move_firmware(move);
    return rf_firmware_capture(move->model->libvirt, move->name, &place, err);
}

int rf_source_prepare(struct rf_move *move, rf_error **err)
{
    rf_autojson json_t *args = needs(move, err),
                       *definition = json_deep_copy(json_object_get(move->journal, "definition"));
    rf_autojson json_t *firmware = args ? read_firmware(move, err) : NULL;
    if (!firmware || rf_damage_check(move->model, move->env->runner, move->name, err) < 0 ||
        add_image_sizes(move, args, err) < 0)
        return -1;
    json_object_update(args, firmware);
    if (!rf_move_keeps_snapshots(move))
        json_object_set_new(definition, "snapshots", json_array());
    if (json_object_get(args, "pools"))
        rf_definition_relocate(definition, move->name, json_object_get(args, "pools"),
                               json_object_get(move->journal, "volumes"));
    json_object_set(args, "definition", definition);
    return rf_move_call(move, "move-prepare", RF_STEAL(args), RF_MOVE_CALL_SECONDS, NULL, err);
}

/* Returns 1 if the guest is off. Waits only after a shutdown request. */
static int await_shutdown(const struct rf_move *move, rf_error **err)
{
    const json_int_t deadline = rf_json_integer(move->journal, "shutdown_by", 0);
    for (;; usleep(POLL_MS * 1000)) {
        struct rf_domain_status status;
        const json_int_t left = deadline - time(NULL);
        if (rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
            return -1;
        if (!status.active || left <= 0 || left > RF_RETIRE_SECONDS) /* the clock may have been set back */
            return !status.active;
    }
}

int rf_source_shut_down(struct rf_move *move, rf_error **err)
{
    if (!rf_move_flag(move, "running"))
        return 0;
    if (rf_move_proceed(move, err) < 0 ||
        rf_move_note(move, "shutdown_by", json_integer(time(NULL) + RF_RETIRE_SECONDS), err) < 0)
        return -1;
    const int off = rf_domain_shut_down(move->model->libvirt, move->name, RF_RETIRE_SECONDS, err);
    if (off == 0)
        return rf_fail(err, RF_FAILED, "%s did not shut down within %d minutes; shut it down yourself and try again",
                       move->name, RF_RETIRE_SECONDS / 60);
    return off < 0 ? -1 : rf_move_note(move, "shutdown_by", json_integer(0), err);
}

int rf_source_migrate(struct rf_move *move, rf_error **err)
{
    const char *target = rf_move_text(move, "to");
    rf_autofree char *dropped = rf_definition_snapshots(json_object_get(move->journal, "definition"), true);
    const struct rf_cluster_member *member = rf_cluster_member(move->cluster, target);
    if (!member)
        return rf_fail(err, RF_FAILED, "%s is no longer a member of the cluster", target);
    const json_t *pools = json_object_get(move->journal, "pools");
    rf_autofree char *xml = pools ? rf_domain_relocated_xml(move->model->libvirt, move->name, pools,
                                                            json_object_get(move->journal, "volumes"), err)
                                  : NULL;
    if (pools && !xml)
        return -1;
    move->peer = rf_libvirt_peer(target);
    const struct rf_migration migration = {
        .source = move->model->libvirt,
        .target = move->peer,
        .name = move->name,
        .address = member->address,
        .xml = xml,
        .copied_disks = rf_move_copies(move) ? rf_move_disk_count(move->journal) : 0,
        .bandwidth = move->request->bandwidth,
        .cancelled = move->cancelled,
    };
    if (dropped && migration.copied_disks)
        rf_step_note(move->env, "these snapshots are discarded when the move completes: %s", dropped);
    if (rf_move_proceed(move, err) < 0 || rf_definition_forget_snapshots(migration.source, move->name, err) < 0)
        return -1;
    return rf_migration_run(move->env, &migration, &move->try_offline, err);
}

/* The open connection keeps the pause short. If it is lost, the target resumes the guest on arrival. */
int rf_source_resume(struct rf_move *move, rf_error **err)
{
    (void)err;
    rf_domain_resume(move->peer, move->name, NULL);
    return 0;
}

static int require_off(const struct rf_move *move, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
        return -1;
    if (status.active)
        return rf_fail(err, RF_FAILED, "%s was started on %s during the move; shut it down there", move->name,
                       rf_move_text(move, "from"));
    return 0;
}

int rf_source_release(struct rf_move *move, rf_error **err)
{
    return require_off(move, err) < 0 ? -1 : rf_move_note(move, "released", json_true(), err);
}

/* Gives the disks their released names, or their own again. */
static int rename_disks(const struct rf_move *move, bool release, rf_error **err)
{
    if (rf_pool_there(move->model, err) < 0 || rf_location_require(move->model->root, move->name, err) < 0)
        return -1;
    for (size_t i = 0; rf_move_copies(move) && i < rf_move_disk_count(move->journal); i++) {
        rf_autofree char *disk = rf_move_disk(move, i), *released = rf_move_released_disk(move, i);
        const char *from = release ? disk : released, *to = release ? released : disk;
        if (rf_exists(from) && rf_disk_place(from, to, err) < 0)
            return -1;
    }
    return 0;
}

/* Afterwards nothing can start the guest here, not even virsh or Cockpit. */
static int disable_here(const struct rf_move *move, rf_error **err)
{
    if (rf_pool_there(move->model, err) < 0 || require_off(move, err) < 0 ||
        rf_definition_forget(move->model->libvirt, move->name, err) < 0)
        return -1;
    return rename_disks(move, true, err);
}

/* A migration carries the firmware state, but the target loses it if its QEMU ends before the guest is defined. */
int rf_source_arrive(struct rf_move *move, rf_error **err)
{
    rf_autojson json_t *result = NULL;
    if (disable_here(move, err) < 0)
        return -1;
    rf_image_unlock_all(&move->images);
    json_t *firmware = move->ops->live ? read_firmware(move, err) : json_object();
    if (!firmware || rf_move_call(move, "move-arrive", firmware, RF_MOVE_CALL_SECONDS, &result, err) < 0)
        return -1;
    if (rf_json_string(result, "dropped"))
        rf_step_note(move->env, "%s", rf_json_string(result, "dropped"));
    if (json_object_get(result, "not_started"))
        json_object_set(move->journal, "not_started", json_object_get(result, "not_started"));
    return 0;
}

static int finish(const struct rf_move *move, const char *host_key, rf_error **err)
{
    return move->ops->finish ? move->ops->finish(move, rf_move_text(move, host_key), err) : 0;
}

int rf_source_commit(struct rf_move *move, rf_error **err)
{
    return finish(move, "to", err) < 0 ? -1 : rf_move_commit(move, err);
}

/* If high availability has ended the move and kept the guest here, its snapshot metadata is still missing. */
static int clean_shared(const struct rf_move *move, rf_error **err)
{
    const json_t *definition = json_object_get(move->journal, "definition");
    const bool kept = rf_move_placed(move, rf_move_text(move, "from"));
    if (kept && definition && !*rf_move_text(move, "restored") &&
        rf_definition_write(move->model->libvirt, definition, err) < 0)
        return -1;
    return !kept && (rf_move_detach(move, err) < 0 ||
                     rf_guest_records_remove(move->model->root, move->name, RF_RECORD_OBSERVED, err) < 0)
               ? -1
               : rf_move_forget(move, err);
}

static int remove_released(const struct rf_move *move, rf_error **err)
{
    rf_autofirmware struct rf_firmware firmware = rf_move_firmware(move);
    for (size_t i = 0; i < rf_move_disk_count(move->journal); i++) {
        rf_autofree char *released = rf_move_released_disk(move, i);
        if (rf_image_remove(released, err) < 0)
            return -1;
    }
    return rf_location_forget(move->model->root, move->name, NULL, err) < 0 ? -1 : rf_firmware_remove(&firmware, err);
}

/* The guest has left by a failover, so its released disks have writes that it lacks. */
static bool has_failed_over(const struct rf_move *move)
{
    const rf_cluster *cluster = move->cluster;
    const char *former = rf_cluster_entry(cluster, move->name).former
                             ?: rf_json_string(rf_cluster_setting(cluster, RF_CLUSTER_STALE), move->name);
    return former && strcmp(former, cluster->self->id) == 0;
}

int rf_source_clean(struct rf_move *move, rf_error **err)
{
    if (!rf_move_copies(move))
        return clean_shared(move, err);
    if (!rf_move_flag(move, "released")) /* not this move's doing, so the disks may be the only copy */
        return rf_move_forget(move, err);
    if (has_failed_over(move)) /* replication then puts them aside */
        return rename_disks(move, false, err) < 0 ? -1 : rf_move_forget(move, err);
    if (disable_here(move, err) < 0 || remove_released(move, err) < 0 ||
        rf_guest_records_remove(move->model->root, move->name, RF_RECORD_OBSERVED, err) < 0)
        return -1;
    rf_pool_refresh(move->model);
    return rf_move_forget(move, err);
}

/* The target may have become the owner in a shared pool before it was rebuilt. */
static int reclaim(const struct rf_move *move, rf_error **err)
{
    const int owned = move->ops->pooled ? rf_owner_is_self(move->name, err) : 1;
    return owned ? (owned < 0 ? -1 : 0) : rf_move_attach(move, RF_ATTACH_SEIZE, err);
}

/* Once per boot, so that a later attempt to withdraw the intent does not start a guest that was shut down since. */
static int restore_here(struct rf_move *move, rf_error **err)
{
    rf_libvirt *libvirt = move->model->libvirt;
    const json_t *definition = json_object_get(move->journal, "definition");
    rf_autofree char *boot = rf_read_line("/proc/sys/kernel/random/boot_id");
    if (!definition || (boot && strcmp(boot, rf_move_text(move, "restored")) == 0))
        return 0;
    if (rf_move_flag(move, "released") &&
        (reclaim(move, err) < 0 || rf_move_note(move, "released", json_false(), err) < 0))
        return -1;
    if (rename_disks(move, false, err) < 0 || rf_migration_abort(libvirt, move->name, err) < 0 ||
        rf_definition_write(libvirt, definition, err) < 0)
        return -1;
    const int off = await_shutdown(move, err);
    const bool start = off > 0 && rf_move_flag(move, "running") && !move->ops->shared;
    if (start && !rf_cluster_confirmed(move->cluster)) /* then `apply` starts it once the placement is confirmed */
        return 0;
    if (off < 0 || (start && rf_domain_boot(libvirt, move->name, err) < 0))
        return -1;
    return rf_move_note(move, "restored", json_string(boot ? boot : ""), err);
}

static bool disk_missing(const struct rf_move *move)
{
    for (size_t i = 0; i < rf_move_disk_count(move->journal); i++) {
        rf_autofree char *disk = rf_move_disk(move, i);
        if (!rf_exists(disk))
            return true;
    }
    return false;
}

static int undo(struct rf_move *move, rf_error **err)
{
    if (restore_here(move, err) < 0)
        return -1;
    /* A target that misses this call deletes its copy once the intent is gone, which must not hit the last one. */
    const bool last = rf_move_copies(move) && disk_missing(move);
    if (rf_move_call(move, "move-discard", json_pack("{s:b}", "keep", last), 0, NULL, last ? err : NULL) < 0 && last &&
        rf_cluster_member(move->cluster, rf_move_text(move, "to")))
        return -1;
    if (finish(move, "from", err) < 0 || rf_move_withdraw(move, err) < 0)
        return -1;
    return rf_move_forget(move, err);
}

static int complete(struct rf_move *move, rf_error **err)
{
    if (rf_source_release(move, err) < 0 || rf_source_arrive(move, err) < 0 || rf_source_commit(move, err) < 0)
        return -1;
    return rf_source_clean(move, err);
}

static enum rf_move_peer ask_peer(const struct rf_move *move, rf_error **err)
{
    rf_autojson json_t *result = NULL;
    if (!rf_cluster_member(move->cluster, rf_move_text(move, "to")))
        return RF_PEER_NOTHING;
    rf_move_call(move, "move-state", NULL, 0, &result, err);
    return (enum rf_move_peer)rf_json_integer(result, "state", RF_PEER_UNKNOWN);
}

static enum rf_move_phase phase_of(const struct rf_move *move)
{
    if (rf_move_flag(move, "released"))
        return RF_MOVE_RELEASED;
    return json_object_get(move->journal, "definition") ? RF_MOVE_BEGUN : RF_MOVE_UNRECORDED;
}

int rf_source_recover(struct rf_move *move, rf_error **err)
{
    rf_autoerror rf_error *silence = NULL;
    struct rf_domain_status status;
    rf_image_unlock_all(&move->images);
    if (rf_domain_status(move->model->libvirt, move->name, &status, err) < 0)
        return -1;
    struct rf_move_source_state state = {
        .phase = phase_of(move),
        .revoked = move->ops->shared && !rf_move_intended(move),
        .placed = rf_move_placed(move, rf_move_text(move, "from")),
        .migrated = status.migrated,
    };
    /* A guest that is paused here must not wait for a target whose answer cannot matter. */
    if (state.placed && (state.phase != RF_MOVE_BEGUN || state.migrated))
        state.peer = ask_peer(move, &silence);
    switch (rf_move_source_action(&state)) {
    case RF_MOVE_CLEAN:
        return rf_source_clean(move, err);
    case RF_MOVE_COMPLETE:
        return complete(move, err);
    case RF_MOVE_UNDO:
        return undo(move, err);
    case RF_MOVE_WAIT:
        break;
    }
    rf_autofree char *why = rf_error_text(silence);
    return rf_fail(err, RF_FAILED, "%s may be running on %s, so it stays off here until that node answers: %s",
                   move->name, rf_move_text(move, "to"), why ? why : "invalid reply");
}
