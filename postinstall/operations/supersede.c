/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/supersede.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/series.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/guest/damage.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/operations/kept_disks.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/role.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <string.h>

bool rf_guest_has_disks_of(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage)
{
    if (lineage && strcmp(lineage, rf_lineage_of(guest).id) != 0)
        return false;
    struct rf_replica replica;
    if (rf_replica_on_drbd(guest->node->cluster, guest->asked->name, &replica)) {
        const struct rf_drbd_state state = rf_drbd_state(replica.minor);
        uint64_t bytes;
        return rf_drbd_primary(&state) && rf_ha_image_bytes(runner, &replica, &bytes, NULL) == 0;
    }
    return rf_images_complete(guest->node, runner, guest->asked->name);
}

bool rf_guest_surely_here(rf_runner *runner, const struct rf_node_guest *guest)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *node;
    json_t *answer;
    if (!cluster || rf_guest_placement(guest) == RF_GUEST_LOST)
        return true;
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = "version"});
    json_object_foreach(answers, node, answer)
    {
        if (rf_json_integer(rf_rpc_result(answers, node), "epoch", 0) > rf_json_integer(cluster->shared, "epoch", 0))
            return false; /* a failover raises it */
    }
    return rf_cluster_majority(cluster, answers, NULL, NULL) == 0;
}

struct rf_fork rf_guest_next_fork(rf_runner *runner, const struct rf_node_guest *guest, const char *lineage,
                                  struct rf_fork latest, time_t from)
{
    const struct rf_lineage recorded = rf_lineage_of(guest);
    const bool was_here =
        *recorded.id && (!lineage || strcmp(lineage, recorded.id) == 0) && rf_guest_placement(guest) != RF_GUEST_LOST;
    if (was_here || !rf_guest_surely_here(runner, guest))
        return rf_fork_in_place(latest, from, time(NULL));
    return rf_fork_taken_over(latest, from, time(NULL));
}

static char *unfinished_live_restore(const struct rf_node_guest *guest)
{
    rf_autofree char *snapshot = rf_restoring_snapshot(guest->node, guest->asked->name);
    return snapshot
               ? rf_format("the live restore of %s has not finished, so what the guest has written since it began has "
                           "no backup, and its disks cannot be read without backup %.8s",
                           guest->asked->name, snapshot)
               : NULL;
}

static char *saved_memory(const struct rf_node_guest *guest)
{
    return rf_domain_suspended(guest->node->libvirt, guest->asked->name)
               ? rf_format(
                     "%s is suspended to disk, and its saved memory is not kept; resume it and shut it down first",
                     guest->asked->name)
               : NULL;
}

static char *return_to_copy(const struct rf_node_guest *guest, const char *standby)
{
    const char *name = guest->asked->name;
    if (rf_guest_placement(guest) == RF_GUEST_LOST || !rf_cluster_guest(guest->node->cluster, name))
        return rf_format("'richtfest guest failover %s' on %s", name, standby);
    bool any = false;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++)
        any = any || rf_exists(disks.items[i].image);
    return rf_format("'richtfest guest delete %s --with-its-disk' here (%s), and then 'richtfest guest failover %s' "
                     "on %s",
                     name,
                     any ? "first copy its remaining disks elsewhere: they may have newer writes"
                         : "it has no disks here, but is still placed on this node",
                     name, standby);
}

/* The guest's own copy counts unless its disks are `intact`, and so does one that the new disks' transfers would
 * overwrite. The record of a lost guest may be gone with its host. */
static bool counts(const struct rf_node_guest *guest, const char *lineage, const char *incoming, bool intact)
{
    if (rf_same(lineage, rf_lineage_of(guest).id))
        return !intact;
    return lineage && (rf_guest_placement(guest) == RF_GUEST_LOST || rf_same(lineage, incoming));
}

/* Deleting a guest erases the record of its standby, and a new standby has no copy at first. Any member may then have a
 * copy of the `incoming` lineage. */
static const char *silent_standby(const struct rf_node_guest *guest, json_t *copies, const char *incoming)
{
    const char *standby = rf_cluster_entry(guest->node->cluster, guest->asked->name).standby, *node, *silent = NULL;
    bool located = false;
    json_t *point;
    json_object_foreach(copies, node, point)
    {
        if (json_is_null(point) && rf_same(node, standby))
            return node;
        if (json_is_null(point))
            silent = node;
        else
            located |= standby ? rf_same(node, standby) : rf_guest_placement(guest) == RF_GUEST_LOST;
    }
    return incoming && !located ? silent : NULL;
}

static char *newer_copy(rf_runner *runner, const struct rf_node_guest *guest,
                        const struct rf_supersession *supersession)
{
    const char *name = guest->asked->name, *incoming = supersession->lineage, *node, *holder = NULL;
    const bool intact = rf_guest_has_disks_of(runner, guest, NULL);
    if (intact && (!incoming || rf_same(incoming, rf_lineage_of(guest).id)))
        return NULL;
    rf_autojson json_t *copies = rf_copies_locate(guest, runner, NULL);
    const char *silent = silent_standby(guest, copies, incoming);
    if (silent)
        return rf_format("cannot ask %s for its copy of %s; that copy may be newer than %s", silent, name,
                         supersession->what);
    struct rf_version newest = supersession->version;
    json_t *point;
    json_object_foreach(copies, node, point)
    {
        if (!counts(guest, rf_json_string(point, "lineage"), incoming, intact) ||
            !rf_version_newer(rf_version_of(point), newest))
            continue;
        newest = rf_version_of(point);
        holder = node;
    }
    if (!holder)
        return NULL;
    rf_autofree char *date = rf_date_text(newest.time), *commands = return_to_copy(guest, holder);
    if (json_object_get(json_object_get(copies, holder), "damaged"))
        return rf_format(
            "%s has a copy of %s from %s, which is damaged and cannot fail over, but may have writes that %s lacks",
            holder, name, date, supersession->what);
    if (json_object_get(json_object_get(copies, holder), "changed"))
        return rf_format("%s has a copy of %s from %s, which was modified there, but may have writes that %s lacks",
                         holder, name, date, supersession->what);
    return rf_format("%s has a copy of %s from %s, which %s newer than %s; to start the guest from it, run %s", holder,
                     name, date, supersession->version.time ? "is" : "may be", supersession->what, commands);
}

static char *describe_newer(const struct rf_node_guest *guest, const struct rf_supersession *supersession,
                            const json_t *snapshots, const char *remedy)
{
    const struct rf_series series = {guest->node->profile, "guest", guest->asked->name,
                                     rf_lineage_named(supersession->lineage)};
    const json_t *newest = rf_series_newest(&series, snapshots, 0);
    struct rf_version version = supersession->version;
    version.time = version.time ?: supersession->file_time;
    if (!newest || !rf_series_owns(&series, newest) || !rf_version_newer(rf_version_of(newest), version))
        return NULL;
    rf_autofree char *date = rf_date_text(rf_version_of(newest).time);
    return rf_format("backup %.8s of %s is newer than %s; %s", rf_json_string(newest, "id"), date, supersession->what,
                     remedy);
}

/* An unreachable repository is a good reason for an import, so it causes only a warning. */
static char *newer_backup(struct rf_step_env *env, const struct rf_node_guest *guest,
                          const struct rf_supersession *supersession)
{
    const char *name = guest->asked->name;
    rf_autobackup struct rf_backup backup = {.env = env, .model = guest->node};
    if (!supersession->file_time || !supersession->lineage || !guest->node->profile->backup.repository ||
        rf_guest_has_disks_of(env->runner, guest, supersession->lineage))
        return NULL;
    if (rf_backup_open(&backup, RF_BACKUP_READ, NULL) < 0)
        rf_step_note(env, "warning: the repository cannot be opened, and may have a newer backup of %s", name);
    else if (!supersession->version.time)
        rf_step_note(env, "these disks have no recorded date; 'richtfest backup list %s' may show newer data", name);
    rf_autofree char *remedy = rf_format("see 'richtfest backup list %s', and restore it instead", name);
    char *newer = describe_newer(guest, supersession, backup.snapshots, remedy);
    const bool has_copy = !newer && backup.restic && guest->node->profile->backup.copy.repository;
    rf_autojson json_t *copied = has_copy ? rf_offsite_snapshots(&backup, NULL) : NULL;
    return newer
               ?: describe_newer(guest, supersession, copied,
                                 "it is only in the off-site copy (see " RF_DOCS
                                 "/how-to/backup.md#keep-an-off-site-copy)");
}

static char *describe_unpublished(const char *pool, const char *name)
{
    return rf_format("pool %s may have newer disks of %s (see " RF_DOCS "/how-to/pools.md#without-an-owner-record)",
                     pool, name);
}

/* The node may have been lost after a move into a pool, but before the cluster recorded it. */
static char *disks_in_unrecorded_pool(const struct rf_node_guest *guest)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_guest_placement(guest) != RF_GUEST_LOST || rf_image_reachable(disks.items[0].image))
        return NULL;
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        if (!model->profile->storage.pools[i].shared)
            continue;
        const char *pool = model->profile->storage.pools[i].name;
        rf_autojson json_t *record = rf_owner_load_complete(pool, name, NULL);
        rf_autofree char *boot = rf_pool_image(model->root, pool, name, 0);
        if (record || rf_image_reachable(boot))
            return describe_unpublished(pool, name);
    }
    return NULL;
}

/* A reinstallation loses the record of a move. Disks in the profile's pool are put aside, but these would be orphans. */
static char *disks_in_other_pool(const struct rf_node_guest *guest, const struct rf_supersession *supersession)
{
    const char *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autofree char *file = rf_format("%s.qcow2", name);
    rf_autojson json_t *found =
        supersession->file || rf_image_reachable(disks.items[0].image) ? NULL : rf_pool_files(guest->node->root, file);
    for (size_t i = 0; i < json_array_size(found); i++) {
        const char *path = json_string_value(json_array_get(found, i));
        rf_autofree char *pool = rf_pool_of_path(path);
        if (strcmp(pool, rf_profile_disk_pool(guest->asked, 0)) != 0 && strcmp(path, disks.items[0].image) != 0)
            return rf_format("%s may be a newer disk of %s, which 'richtfest guest import' reads", path, name);
    }
    return NULL;
}

/* The disks of a lost node's guest in a shared pool, before this node has taken them over. */
static char *disks_in_shared_pool(const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    const char *pool = guest->node->cluster ? rf_cluster_entry(guest->node->cluster, name).pool : NULL;
    rf_autofree char *attached = rf_location_shared(guest->node->root, name);
    if (!pool || attached)
        return NULL;
    if (!rf_pool_available(guest->node->root, pool))
        return rf_format("pool %s is unavailable, and may have newer disks of %s", pool, name);
    rf_autojson json_t *record = rf_owner_load_complete(pool, name, NULL);
    rf_autofree char *boot = rf_pool_image(guest->node->root, pool, name, 0);
    if (record && rf_cluster_entry(guest->node->cluster, name).lost)
        return rf_format("pool %s has the current disks of %s, and 'richtfest apply --node' takes them over", pool,
                         name);
    return rf_image_on_volume(boot) || rf_image_reachable(boot) ? describe_unpublished(pool, name) : NULL;
}

/* An unavailable pool must not stop the recovery of all guests, so it causes only a warning. */
static int check_scheduled(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_supersession *supersession, rf_error **err)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    rf_autofree char *loss = disks_in_other_pool(guest, supersession);
    if (loss && !supersession->discard_newer)
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s; to go on without those writes, run 'richtfest backup restore %s --" RF_DISCARD_NEWER "'",
                       loss, name);
    if (loss)
        rf_step_note(env, "going on, although %s", loss);
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        const char *pool = model->profile->storage.pools[i].name;
        if (!rf_pool_available(model->root, pool))
            rf_step_note(env, "warning: pool %s is unavailable, and may have newer disks of %s", pool, name);
    }
    return 0;
}

int rf_guest_may_supersede(struct rf_step_env *env, const struct rf_node_guest *guest,
                           const struct rf_supersession *supersession, rf_error **err)
{
    if (supersession->scheduled)
        return check_scheduled(env, guest, supersession, err);
    if (rf_require(guest->node, guest->asked->name, RF_DO_DISPLACE, err) < 0)
        return -1;
    rf_autofree char *loss = unfinished_live_restore(guest) ?: disks_in_shared_pool(guest);
    if (!loss)
        loss = disks_in_unrecorded_pool(guest) ?: disks_in_other_pool(guest, supersession);
    if (!loss)
        loss = newer_copy(env->runner, guest, supersession);
    if (!loss && guest->node->cluster && !rf_guest_has_disks_of(env->runner, guest, supersession->lineage))
        loss = rf_kept_disks_newer(env->runner, guest, supersession);
    if (!loss)
        loss = saved_memory(guest);
    rf_autofree char *backup = newer_backup(env, guest, supersession);
    if (backup)
        rf_append(&loss, "%s%s", loss ? "; also, " : "", backup);
    if (loss && !supersession->discard_newer) {
        rf_damage_find(guest->node, env->runner, guest->asked->name, NULL); /* raises the alert if that is the cause */
        return rf_fail(err, RF_BAD_MACHINE, "%s; to go on without those writes, add --" RF_DISCARD_NEWER, loss);
    }
    if (loss)
        rf_step_note(env, "going on, although %s", loss);
    return 0;
}
