/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/level.h"

#include "base/core/memory.h"
#include "postinstall/cluster/update.h"

int rf_cluster_record_levels(const char *root, rf_runner *runner, const json_t *answers, rf_error **err)
{
    rf_autocluster rf_cluster *cluster = rf_cluster_load(root, err);
    if (!cluster)
        return -1;
    rf_autojson json_t *levels = json_object(), *generations = json_object();
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const json_t *version = rf_rpc_result(answers, member->id);
        const json_int_t level = member == cluster->self ? RF_CLUSTER_LEVEL : rf_json_integer(version, "level", 0);
        if ((member != cluster->self && !version) || level == member->level)
            continue;
        json_object_set_new(levels, member->id, json_pack("{s:I}", "level", level));
        json_object_set_new(generations, member->id, json_pack("{s:i}", "generation", (int)member->generation));
    }
    if (!json_object_size(levels) || (cluster->leader != cluster->self && !rf_rpc_result(answers, cluster->leader->id)))
        return 0;
    rf_autojson json_t *patch = json_pack("{s:O}", "members", levels);
    rf_autojson json_t *expect = json_pack("{s:O}", "members", generations);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = true};
    return rf_cluster_update(cluster, runner, &update, err) < 0 ? rf_wrap(err, "cannot record the members' releases")
                                                                : 0;
}
