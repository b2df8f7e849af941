/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/stale.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/partial.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/guest/disk.h"
#include "postinstall/guest/kept.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/move_journal.h"
#include "postinstall/model/restoring.h"
#include "postinstall/move/job.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/image.h"
#include "postinstall/replication/role.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/stat.h>
#include <time.h>

static bool uses_disk(const json_t *definition, const char *path)
{
    rf_autoxml xmlDoc *document = rf_xml_parse("domain", rf_json_string(definition, "domain"), NULL);
    const xmlNode *devices = document ? rf_xml_child(rf_xml_root(document), "devices") : NULL;
    for (const xmlNode *device = devices ? devices->children : NULL; device; device = device->next) {
        rf_autofree char *file = rf_disk_source_image(rf_xml_child(device, "source"));
        if (rf_same(file, path))
            return true;
    }
    return false;
}

/* The guest's record is its successor's by now. Writes after the failover do not count as newer than that one's. */
static void describe_kept(const rf_node_model *model, const char *name, const struct rf_kept *set)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (rf_image_reachable(disks.items[0].image))
        rf_kept_describe(set, disks.items[0].image, rf_lineage_by_name(model, name).fork.term);
}

/* A file that took the deleted one's name gets the ordinary name among the kept disks. */
static int save_deleted(const rf_node_model *model, const char *name, const struct rf_kept *set, size_t index, int fd,
                        rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    rf_autofree char *from = rf_format("/proc/self/fd/%d", fd);
    struct rf_kept own = *set;
    if (rf_exists(disks.items[index].image))
        strncat(own.stem, "-deleted", sizeof(own.stem) - strlen(own.stem) - 1);
    rf_autofree char *to = rf_kept_path(&own, disks.items[index].image, index);
    if (rf_image_reflink(from, to, NULL) <= 0 && rf_copy_file(from, to, 0600, NULL, NULL, err) < 0)
        return rf_wrap(err, "cannot save the deleted disk %zu that %s ran on", index + 1, name);
    return rf_disk_flush(to, err);
}

/* A deleted file that the guest runs on would vanish with its QEMU, so that stays, paused, until the file is saved. */
static int power_off(const rf_node_model *model, const char *name, const struct rf_kept *set, rf_error **err)
{
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofd int fd = rf_overlay_open_deleted(model, name, i);
        if (fd >= 0 &&
            (rf_domain_pause(model->libvirt, name, err) < 0 || save_deleted(model, name, set, i, fd, err) < 0))
            return -1;
    }
    return rf_domain_kill(model->libvirt, name, err);
}

/* There is no orderly shutdown: it would go on answering on the address that the current guest has. */
static int remove_domain(const rf_node_model *model, const char *name, const struct rf_kept *set, rf_error **err)
{
    struct rf_domain_status status;
    if (rf_domain_status(model->libvirt, name, &status, err) < 0)
        return -1;
    if (!status.defined && !status.active) {
        describe_kept(model, name, set);
        return 0;
    }
    rf_autojson json_t *definition = rf_definition_read(model->libvirt, name, err);
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    if (!definition)
        return -1;
    if (rf_overlay_refuse(model, name, NULL) < 0) /* renaming its images would leave the overlays without a base */
        return rf_domain_kill(model->libvirt, name, err) < 0
                   ? -1
                   : rf_fail(err, RF_BAD_MACHINE,
                             "%s is off, but has an external snapshot; merge its overlays into its images with "
                             "'qemu-img commit', then run 'virsh undefine --snapshots-metadata --keep-nvram %s'",
                             name, name);
    if (!uses_disk(definition, disks.items[0].image))
        return rf_fail(err, RF_BAD_MACHINE, "another virtual machine is named %s; rename or remove it", name);
    if (rf_location_may_hang(model->root, name)) /* it must not go on answering until then */
        return rf_domain_kill(model->libvirt, name, err) < 0
                   ? -1
                   : rf_fail(err, RF_FAILED, "%s is off, but its pool is unavailable", name);
    if (power_off(model, name, set, err) < 0)
        return -1;
    describe_kept(model, name, set);
    return rf_definition_forget(model->libvirt, name, err);
}

static int rename_disks(const rf_node_model *model, struct rf_step_env *env, const char *name,
                        const struct rf_kept *set, rf_error **err)
{
    if (rf_location_require(model->root, name, err) < 0 || rf_owner_check(name, err) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *copy = rf_copy_disk(model, name, RF_COPY_CURRENT, i);
        if (rf_same_file(disks.items[i].image, copy) && rf_remove_file(disks.items[i].image, err) < 0)
            return -1;
    }
    rf_autojson json_t *kept = rf_kept_store(set, &disks, RF_KEPT_BOOT_LAST, err);
    if (!kept)
        return -1;
    for (size_t i = 0; i < json_array_size(kept); i++)
        rf_step_note(env, "the former disk of %s is kept as %s", name, json_string_value(json_array_get(kept, i)));
    rf_pool_refresh(model);
    return rf_move_journal_discard(model, name, err) < 0 ? -1 : rf_location_forget(model->root, name, NULL, err);
}

int rf_stale_put_aside(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    const struct rf_kept set = rf_kept_new(model, name, RF_KEPT_FAILOVER);
    return remove_domain(model, name, &set, err) < 0 ? -1 : rename_disks(model, env, name, &set, err);
}

/* Most blocks are still equal, so the first comparison sends little. Without the clones it sends everything. */
static void seed_next_point(const rf_node_model *model, const char *name)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_copy_lock(model, name, RF_COPY_TRANSFER, false, &lock, NULL) <= 0 || rf_copy_begin(model, name, 0, NULL) < 0)
        return;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *next = rf_copy_disk(model, name, RF_COPY_NEXT, i);
        if (!rf_image_clones(disks.items[i].image) || rf_image_reflink(disks.items[i].image, next, NULL) <= 0)
            return;
    }
}

const json_t *rf_stale_deleted(const rf_cluster *cluster)
{
    return json_object_get(json_object_get(cluster->shared, "settings"), RF_CLUSTER_STALE);
}

static bool is_stale(const struct rf_move *move)
{
    const rf_cluster *cluster = move->cluster;
    const struct rf_guest_entry entry = rf_cluster_entry(cluster, move->name);
    const char *host = entry.host, *self = cluster->self->id;
    if (rf_same(host, self) || entry.ha || rf_same(entry.moving_to, self) ||
        rf_move_has_journal(move, RF_MOVE_TARGET) || rf_move_has_journal(move, RF_MOVE_SOURCE))
        return false;
    rf_autofree char *shared = rf_owner_binding(move->name); /* those disks are the new host's, and only released */
    return rf_same(rf_json_string(rf_stale_deleted(cluster), move->name), self) ||
           (host && ((entry.standby && !shared) || rf_same(entry.former, self)));
}

static bool has_any_image(const rf_node_model *model, const char *name)
{
    bool found = rf_location_pooled(model->root, name); /* its pool may be unavailable */
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    for (size_t i = 0; !found && i < RF_GUEST_DISKS_MAX; i++)
        found = rf_exists(disks.items[i].image);
    return found;
}

int rf_stale_retire(const rf_node_model *model, struct rf_step_env *env, const char *name, rf_error **err)
{
    const struct rf_kept set = rf_kept_new(model, name, RF_KEPT_FAILOVER);
    rf_autojson json_t *unfinished = rf_claim_interrupted(model, name);
    rf_automove struct rf_move move = {.model = model, .env = env, .name = name};
    if ((!unfinished && !has_any_image(model, name)) ||
        rf_same(rf_cluster_placement(model->cluster, name), model->cluster->self->id))
        return 0;
    const int opened = rf_move_open(&move, false, err); /* a move also leaves a disk on a node that is not the host */
    if (opened <= 0 || !is_stale(&move))
        return opened < 0 ? -1 : 0;
    if (remove_domain(model, name, &set, err) < 0)
        return rf_wrap(err, "%s has failed over, but cannot be removed here", name);
    rf_autofree char *backup = rf_restoring_snapshot(model, name);
    rf_autofree char *manifest = backup ? rf_live_manifest_path(model, backup) : NULL;
    if (manifest)
        rf_remove_file(manifest, NULL);
    else /* the disks of a live restore are incomplete */
        seed_next_point(model, name);
    if (unfinished && rf_partial_abandon(model, name, err) < 0) /* it concerns disks that are stale now */
        return -1;
    return rename_disks(model, env, name, &set, err);
}
