/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/sharing/orphans.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/storage/attached.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/storage/image.h"

#include <string.h>

enum { ANSWER_SECONDS = 60 };

static void remove_equal(json_t *array, const json_t *value)
{
    for (size_t i = json_array_size(array); i--;)
        if (json_equal(json_array_get(array, i), value))
            json_array_remove(array, i);
}

/* A guest that is being created or restored elsewhere has no record yet, so its files count by their names. */
int rf_sharing_spare_used(const char *pool, json_t *orphans, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    const char *name;
    json_t *entry;
    json_object_foreach(cluster ? json_object_get(cluster->shared, "guests") : NULL, name, entry)
    {
        /* A lost node may have moved its guest here before the cluster recorded that. */
        const bool listed = rf_same(rf_guest_entry_of(entry).pool, pool) || rf_guest_entry_of(entry).lost;
        for (size_t i = 0; (listed || !rf_sharing_is_hosted(cluster, name)) && i < RF_GUEST_DISKS_MAX; i++) {
            rf_autofree char *path = rf_pool_image("", pool, name, i);
            rf_autojson json_t *file = json_string(path);
            remove_equal(orphans, file);
        }
        rf_autojson json_t *definition =
            json_array_size(orphans) && !rf_sharing_is_hosted(cluster, name) ? rf_definition_stored("", name) : NULL;
        rf_images_remove_defined(definition, orphans);
        rf_autojson json_t *record =
            listed && json_array_size(orphans) ? rf_owner_load(pool, name, err) : json_object();
        if (!record)
            return -1;
        for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++)
            remove_equal(orphans, json_array_get(json_object_get(record, "images"), i));
    }
    return cluster ? 0 : -1;
}

/* Without a record, as during a recovery, at least the boot disk must be there. */
static int require_files(const char *pool, const char *name, rf_error **err)
{
    rf_autojson json_t *record = rf_owner_load(pool, name, err);
    for (size_t i = 0; record && (!i || i < json_array_size(json_object_get(record, "images"))); i++) {
        rf_autofree char *path = rf_pool_image("", pool, name, i);
        if (!rf_image_on_volume(path) && !rf_exists(path))
            return rf_fail(err, RF_FAILED, "disk %zu of %s is missing (%s)", i + 1, name, path);
    }
    return record ? 0 : -1;
}

int rf_sharing_require_files(const rf_node_model *model, const char *pool, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load("", err);
    const char *name;
    json_t *entry;
    json_object_foreach(cluster ? json_object_get(cluster->shared, "guests") : NULL, name, entry)
    {
        if (rf_same(rf_guest_entry_of(entry).pool, pool) &&
            (require_files(pool, name, err) < 0 || rf_disk_deletion_refuse(model, name, err) < 0))
            return -1;
    }
    return cluster ? 0 : -1;
}

static void remove_all(json_t *array, const json_t *values)
{
    for (size_t i = 0; i < json_array_size(values); i++)
        remove_equal(array, json_array_get(values, i));
}

/* A volume that is an orphan belongs to this node, so no other can have it attached. */
int rf_sharing_ask_members(const rf_cluster *cluster, const char *pool, json_t *orphans, rf_error **err)
{
    rf_autojson json_t *record = rf_pool_load("", pool);
    if (!json_array_size(orphans) || rf_pool_ops_of(record)->volumes)
        return 0;
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autojson json_t *args = json_pack("{s:s,s:O}", "pool", pool, "images", orphans);
    rf_autojson json_t *answers =
        rf_rpc_all(cluster, runner, &(struct rf_rpc_call){RF_USED_VERB, args, ANSWER_SECONDS});
    const char *id;
    json_t *answer;
    json_object_foreach(answers, id, answer)
    {
        if (!json_is_array(rf_rpc_result(answers, id)))
            return rf_fail(err, RF_FAILED,
                           "nothing is deleted until node %s reports which images it uses, or is removed: %s", id,
                           rf_json_field(answer, "error"));
        remove_all(orphans, rf_rpc_result(answers, id));
    }
    return 0;
}

int rf_verb_pool_used(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    const char *pool = rf_json_field(request->args, "pool");
    const json_t *images = json_object_get(request->args, "images");
    rf_autojson json_t *record = rf_pool_load("", pool), *unused = json_array();
    rf_autolibvirt rf_libvirt *libvirt = rf_libvirt_new(RF_LIBVIRT_URI, 0);
    for (size_t i = 0; i < json_array_size(images); i++)
        if (json_is_string(json_array_get(images, i)))
            json_array_append(unused, json_array_get(images, i));
    rf_autojson json_t *used = json_copy(unused);
    if (rf_pool_shared(record) &&
        (rf_pool_require("", pool, err) < 0 || rf_images_remove_attached(libvirt, unused, err) < 0))
        return -1;
    remove_all(used, unused);
    *ret_result = RF_STEAL(used);
    return 0;
}
