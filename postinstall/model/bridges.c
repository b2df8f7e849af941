/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/bridges.h"

#include "base/core/json.h"
#include "base/core/memory.h"

static json_t *recorded(const rf_cluster *cluster, const char *node)
{
    return json_object_get(rf_cluster_setting(cluster, "bridges"), node);
}

json_t *rf_cluster_bridges_patch(const rf_cluster *cluster, const rf_profile *profile)
{
    json_t *known = recorded(cluster, cluster->self->id);
    rf_autojson json_t *patch = json_object();
    for (void *at = json_object_iter(known); at; at = json_object_iter_next(known, at))
        json_object_set_new(patch, json_object_iter_key(at), json_null());
    for (size_t i = 0; i < profile->network.bridges_count; i++)
        json_object_set_new(patch, profile->network.bridges[i].name, json_true());
    return json_object_size(patch) && !json_equal(patch, known) ? RF_STEAL(patch) : NULL;
}

int rf_cluster_require_bridge(const rf_cluster *cluster, const struct rf_guest *guest, const char *node, rf_error **err)
{
    if (!guest->bridge || rf_json_true(recorded(cluster, node), guest->bridge))
        return 0;
    if (rf_cluster_member(cluster, node) && !rf_cluster_member_supports(cluster, node, RF_CLUSTER_LEVEL_1))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s runs an older Richtfest, which cannot take a guest with a bridge; "
                       "upgrade it first",
                       node);
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s has no bridge `%s`, which %s needs; add it to `network.bridges` in that node's profile and run "
                   "'richtfest apply --node' there",
                   node, guest->bridge, guest->name);
}
