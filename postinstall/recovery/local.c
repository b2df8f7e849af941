/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/recovery/local.h"

#include "base/core/file.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/kept.h"
#include "postinstall/ha/disable.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/libvirt/identity.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/model/restoring.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <string.h>
#include <sys/param.h>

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

static json_t *set_new(const struct rf_node_guest *guest, enum rf_data_kind kind, const char *id)
{
    json_t *set = rf_candidate_new(kind, id, 0), *disks = json_array();
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++)
        json_array_append_new(disks, json_null());
    json_object_update_new(set, json_pack("{s:s,s:o}", "node", guest->node->profile->node.id, "disks", disks));
    return set;
}

static void add_disk(json_t *set, size_t index, const char *path, time_t written)
{
    if (json_array_set_new(json_object_get(set, "disks"), index, json_string(path)) < 0)
        rf_candidate_mark(set, RF_DATA_DAMAGED, "it has more disks than `data_disks` in the profile");
    json_object_set_new(set, "time", json_integer(MAX(written, rf_version_of(set).time)));
}

static time_t written_at(const char *path)
{
    struct stat status;
    return rf_image_stat(path, &status) == 0 ? status.st_mtime : 0;
}

static void set_lineage(json_t *set, struct rf_lineage lineage)
{
    if (*lineage.id)
        json_object_update_new(set, json_pack("{s:s,s:I,s:I}", "lineage", lineage.id, "epoch",
                                              (json_int_t)lineage.fork.epoch, "term", (json_int_t)lineage.fork.term));
}

/* The intact disks of a damaged set can still be combined with a backup of the others. */
static void drop_damaged(json_t *set, rf_runner *runner, bool in_use)
{
    json_t *disks = json_object_get(set, "disks");
    bool any = false;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *path = rf_candidate_disk(set, i);
        if (path && runner && rf_image_damaged(runner, path, in_use))
            json_array_set_new(disks, i, json_null());
        any |= rf_candidate_disk(set, i) != NULL;
    }
    if (!any)
        rf_candidate_mark(set, RF_DATA_DAMAGED, "'qemu-img check' finds errors");
}

static json_t *in_shared_pool(const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name, *pool = rf_cluster_entry(guest->node->cluster, name).pool;
    rf_autofree char *attached = rf_location_shared(guest->node->root, name);
    rf_autojson json_t *record = pool && !attached ? rf_owner_load_complete(pool, name, NULL) : NULL;
    json_t *set = record ? rf_candidate_new(RF_DATA_SHARED, "shared", time(NULL)) : NULL;
    json_object_set_new(set, "pool", json_string(pool));
    return set;
}

static void judge_present(const struct rf_node_guest *guest, json_t *set)
{
    const char *name = guest->asked->name;
    rf_autojson json_t *record = rf_operation_load(guest->node->root, name);
    rf_autofree char *missing = rf_candidate_missing(set);
    if (rf_guest_restoring(guest))
        rf_candidate_mark(set, RF_DATA_DAMAGED, "the live restore has not finished");
    if (record && rf_operation_of(record) != RF_OP_UPGRADE)
        rf_candidate_mark(set, RF_DATA_DAMAGED, "an operation was interrupted; 'richtfest guest abandon' accepts them");
    if (!missing && rf_disk_loss_noted(guest->node, name))
        rf_candidate_mark(set, RF_DATA_DOUBTFUL, "a disk was repaired or replaced");
}

json_t *rf_data_present(const struct rf_node_guest *guest, rf_runner *runner)
{
    const char *name = guest->asked->name;
    json_t *shared = in_shared_pool(guest);
    if (shared || !rf_guest_is_local(guest))
        return shared;
    const bool running = rf_domain_process(name);
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autojson json_t *set = set_new(guest, RF_DATA_PRESENT, "present");
    const bool on_drbd = disks.items[0].device && runner && rf_guest_has_disks_of(runner, guest, NULL);
    for (size_t i = 0; i < disks.count; i++) {
        const char *path = disks.items[i].path;
        if (on_drbd || (!disks.items[i].device && rf_image_reachable(path)))
            add_disk(set, i, path, running || on_drbd || rf_image_on_volume(path) ? time(NULL) : written_at(path));
    }
    if (!rf_version_of(set).time)
        return NULL;
    set_lineage(set, rf_lineage_of(guest));
    drop_damaged(set, on_drbd ? NULL : runner, running);
    judge_present(guest, set);
    return RF_STEAL(set);
}

/* Two images of one disk begin a second set. The first gets the newer one. */
static void add_surviving(const struct rf_node_guest *guest, json_t *sets, size_t index, const char *found)
{
    rf_autofree char *path = rf_strdup(found);
    for (size_t i = 0; i < json_array_size(sets); i++) {
        json_t *set = json_array_get(sets, i);
        const char *other = rf_candidate_disk(set, index);
        if (other && written_at(other) >= written_at(path))
            continue;
        char *displaced = rf_strdup(other);
        add_disk(set, index, path, written_at(path));
        free(path);
        if (!(path = displaced))
            return;
    }
    rf_autofree char *id =
        json_array_size(sets) ? rf_format("surviving-%zu", json_array_size(sets) + 1) : rf_strdup("surviving");
    json_t *set = set_new(guest, RF_DATA_SURVIVING, id);
    add_disk(set, index, path, written_at(path));
    json_array_append_new(sets, set);
}

static void scan_pool(const struct rf_node_guest *guest, const char *pool, json_t *sets)
{
    const char *root = guest->node->root, *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    for (size_t i = 0; i < disks.count; i++) {
        rf_autofree char *image = rf_pool_image(root, pool, name, i);
        const bool own = rf_same(image, disks.items[i].image) && rf_exists(image);
        rf_autojson json_t *found = own ? NULL : rf_image_formers(image, NULL);
        for (size_t j = 0; j < json_array_size(found); j++)
            add_surviving(guest, sets, i, json_string_value(json_array_get(found, j)));
    }
}

/* A volume records no time of its last write. If the guest has no disks, it is most likely what it ran on. */
static void date_volumes(const struct rf_node_guest *guest, json_t *set, bool ambiguous)
{
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        const char *path = rf_candidate_disk(set, i);
        if (!path || !(rf_starts_with(path, "/dev/") || rf_image_on_volume(path)))
            continue;
        const bool current = !rf_node_has_images(guest->node, guest->asked->name);
        json_object_update_new(set,
                               json_pack("{s:b,s:I}", "undated", true, "time", (json_int_t)(current ? time(NULL) : 0)));
        if (ambiguous)
            rf_candidate_mark(set, RF_DATA_DOUBTFUL, "several volumes have this name, and none has a date");
    }
}

json_t *rf_data_surviving(const struct rf_node_guest *guest, bool shared)
{
    const rf_node_model *model = guest->node;
    rf_autojson json_t *published = shared ? in_shared_pool(guest) : NULL;
    json_t *sets = json_array();
    if (rf_record_exists(rf_record(model->root, RF_REC_POOL_MOVE, guest->asked->name)))
        return sets;
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        const struct rf_pool *pool = &model->profile->storage.pools[i];
        if ((shared || !pool->shared) && !rf_json_is(published, "pool", pool->name) &&
            rf_pool_available(model->root, pool->name))
            scan_pool(guest, pool->name, sets);
    }
    for (size_t i = 0; i < json_array_size(sets); i++)
        date_volumes(guest, json_array_get(sets, i), json_array_size(sets) > 1);
    return sets;
}

/* What a former host wrote after the failover is later, but not newer. */
static void describe_kept(const struct rf_node_guest *guest, json_t *set)
{
    const struct rf_lineage lineage = rf_lineage_of_export(guest, rf_candidate_disk(set, 0));
    const time_t written = rf_version_of(set).time;
    if (*lineage.id)
        json_object_set_new(set, "lineage", json_string(lineage.id));
    if (lineage.exported && lineage.exported < written)
        json_object_update_new(
            set, json_pack("{s:I,s:I}", "time", (json_int_t)lineage.exported, "written", (json_int_t)written));
    for (size_t i = 0; i < rf_guest_disk_count(guest); i++) {
        rf_autofree char *backup = rf_candidate_disk(set, i) ? rf_restoring_image(rf_candidate_disk(set, i)) : NULL;
        if (backup)
            rf_candidate_mark(set, RF_DATA_DAMAGED, "they are of an unfinished live restore");
    }
}

json_t *rf_data_kept(const struct rf_node_guest *guest, json_t *times, bool local)
{
    json_t *sets = json_array(), *written;
    const char *path;
    json_object_foreach(times, path, written)
    {
        struct rf_image_name image;
        if (!rf_image_name_parse(path, &image) || !image.kept || !rf_same(image.guest, guest->asked->name))
            continue;
        const char *id = image.stem + strlen(image.guest) + 1;
        if (!rf_json_find(sets, "id", id))
            json_array_append_new(sets, set_new(guest, RF_DATA_KEPT, id));
        json_t *set = rf_json_find(sets, "id", id);
        add_disk(set, image.index, path, json_integer_value(written));
        if (strstr(id, RF_KEPT_UNVERIFIED))
            rf_candidate_mark(set, RF_DATA_DOUBTFUL, "they may be incomplete");
        if (image.cause == RF_KEPT_REPLACED) {
            rf_candidate_mark(set, RF_DATA_GIVEN_UP, "replaced by a recovery, restore or import");
            json_object_set_new(set, "replaced", json_true());
        }
    }
    for (size_t i = 0; local && i < json_array_size(sets); i++)
        describe_kept(guest, json_array_get(sets, i));
    return sets;
}

json_t *rf_data_sets(const struct rf_node_guest *guest, rf_runner *runner, bool shared)
{
    rf_autojson json_t *times = rf_kept_times(guest->node->root), *kept = rf_data_kept(guest, times, true);
    json_t *sets = rf_data_surviving(guest, shared);
    json_array_extend(sets, kept);
    for (size_t i = 0; i < json_array_size(sets); i++)
        drop_damaged(json_array_get(sets, i), runner, false);
    return sets;
}
