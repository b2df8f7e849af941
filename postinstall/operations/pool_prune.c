/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/pool_prune.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/update.h"
#include "postinstall/libvirt/storage/attached.h"
#include "postinstall/model/location.h"
#include "postinstall/recovery/rule.h"
#include "postinstall/sharing/orphans.h"
#include "postinstall/storage/image.h"

/* A guest's missing disk may be among the orphans, under another name or without its link. */
static int require_disks(const rf_node_model *model, const char *pool, rf_error **err)
{
    rf_autojson json_t *facts = rf_pool_facts(model->root);
    const json_t *guests = json_object_get(json_object_get(facts, pool), "guests");
    int result = rf_profile_pool(model->profile, pool)->shared ? rf_sharing_require_files(model, pool, err) : 0;
    for (size_t i = 0; result == 0 && i < json_array_size(guests); i++) {
        const char *guest = json_string_value(json_array_get(guests, i));
        result = rf_require(model, guest, RF_DO_PRUNE, err);
    }
    return result < 0 ? rf_wrap(err, "nothing is deleted while a guest of this pool lacks a disk") : 0;
}

/* An outdated bundle would lack a guest that another member has created since. */
static int fetch_placement(rf_runner *runner, const rf_cluster *cluster, rf_error **err)
{
    rf_autojson json_t *answers = NULL;
    if (rf_cluster_sync(cluster, runner, &answers, err) < 0 || rf_cluster_majority(cluster, answers, NULL, err) < 0)
        return rf_wrap(err, "nothing is deleted from a shared pool without the cluster");
    return 0;
}

/* Removes what is in use from `orphans`. Fails if the rest cannot be deleted safely. */
static int confirm_orphans(const rf_node_model *model, const char *pool, json_t *orphans, rf_error **err)
{
    if (rf_images_remove_attached(model->libvirt, orphans, err) < 0 || require_disks(model, pool, err) < 0)
        return -1;
    return rf_profile_pool(model->profile, pool)->shared ? rf_sharing_ask_members(model->cluster, pool, orphans, err)
                                                         : 0;
}

int rf_pool_prune(rf_runner *runner, const rf_node_model *model, const struct rf_pool_prune *request, json_t *pruned,
                  json_t *kept, rf_error **err)
{
    const char *pool = request->pool;
    if (request->confirmed && rf_profile_pool(model->profile, pool)->shared &&
        (rf_pool_require(model->root, pool, err) < 0 || fetch_placement(runner, model->cluster, err) < 0))
        return -1;
    rf_autojson json_t *orphans = request->find_orphans(pool, err), *record = rf_pool_load(model->root, pool);
    if (!orphans)
        return -1;
    if (confirm_orphans(model, pool, orphans, err) < 0) {
        json_array_extend(kept, orphans);
        return -1;
    }
    rf_autojson json_t *needed = request->discard_newer ? NULL : rf_data_irreplaceable(model);
    const char *guest = NULL;
    for (size_t i = 0; i < json_array_size(orphans); i++) {
        const char *path = json_string_value(json_array_get(orphans, i));
        if (rf_json_string(needed, path)) {
            guest = rf_json_string(needed, path);
            json_array_append(kept, json_array_get(orphans, i));
            continue;
        }
        const bool unlinked = rf_starts_with(path, "/dev/");
        if (request->confirmed &&
            (unlinked ? rf_pool_remove_volume(record, path, err) : rf_image_remove(path, err)) < 0)
            return -1;
        json_array_append(pruned, json_array_get(orphans, i));
    }
    if (!guest)
        return 0;
    return rf_fail(err, RF_FAILED,
                   "the images that are kept may be a guest's newest data; see 'richtfest guest recover %s', or add "
                   "--" RF_DISCARD_NEWER " to delete them",
                   guest);
}
