/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/baseline.h"

#include "base/core/digest.h"
#include "base/core/json.h"
#include "base/core/kvm.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/libvirt/platform.h"
#include "postinstall/model/bridges.h"

#include <string.h>

/* A patch that takes `node` out of every group; a hardware swap may have changed its vendor. */
static json_t *leave_groups(const json_t *platforms, const char *node)
{
    json_t *patch = json_object(), *platform;
    const char *group;
    json_object_foreach((json_t *)platforms, group, platform)
    {
        json_object_set_new(patch, group, json_pack("{s:{s:n}}", "nodes", node));
    }
    return patch;
}

static int join_group(const rf_node_model *model, rf_runner *runner, const json_t *own, rf_error **err)
{
    char digest[RF_SHA256_HEX];
    rf_autofree char *group = rf_platform_group(own), *text = rf_json_text(own);
    rf_autocluster rf_cluster *cluster = rf_cluster_load(model->root, err);
    if (!cluster)
        return -1;
    const json_t *platforms = rf_cluster_setting(cluster, "platforms"), *recorded = json_object_get(platforms, group);
    const char *self = cluster->self->id, *known = rf_json_string(json_object_get(recorded, "nodes"), self);
    rf_sha256(text, strlen(text), digest);
    if (known && strcmp(known, digest) == 0)
        return 0;
    json_t *common = rf_platform_baseline(model->libvirt, recorded, own, err);
    if (!common)
        return -1;
    json_object_set_new(common, "nodes", json_pack("{s:s}", self, digest));
    json_t *groups = leave_groups(platforms, self);
    json_object_set_new(groups, group, common);
    rf_autojson json_t *patch = json_pack("{s:{s:o}}", "settings", "platforms", groups);
    rf_autojson json_t *expect =
        json_pack("{s:{s:{s:{s:s?,s:s?}}}}", "settings", "platforms", group, "cpu", rf_json_string(recorded, "cpu"),
                  "machine", rf_json_string(recorded, "machine"));
    return rf_cluster_update(cluster, runner, &(struct rf_cluster_update){patch, expect, .minority = true}, err);
}

static int record_bridges(const rf_node_model *model, rf_runner *runner, rf_error **err)
{
    json_t *names = rf_cluster_bridges_patch(model->cluster, model->profile);
    if (!names)
        return 0;
    rf_autojson json_t *patch = json_pack("{s:{s:{s:o}}}", "settings", "bridges", model->cluster->self->id, names);
    return rf_cluster_update(model->cluster, runner, &(struct rf_cluster_update){patch, .minority = true}, err);
}

/* The profile's rules know only the node where a guest is created. */
static void warn_about_bridges(const rf_node_model *model, struct rf_step_env *env)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        if (rf_guest_is_local(guest) && guest->asked->bridge && !guest->bridge)
            rf_step_note(env, "warning: %s gets no LAN NIC on this node; add the bridge `%s` to `network.bridges`",
                         guest->asked->name, guest->asked->bridge);
    }
}

int rf_baseline_record(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    if (!model->cluster || model->cluster->state != RF_CLUSTER_MEMBER)
        return 0;
    warn_about_bridges(model, env);
    if (record_bridges(model, env->runner, err) < 0)
        return rf_wrap(err, "cannot record this node's bridges in the cluster");
    rf_autofree char *no_kvm = rf_kvm_problem(model->root);
    rf_autojson json_t *own = rf_platform_host(model->libvirt, !no_kvm, err);
    if (!own || join_group(model, env->runner, own, err) < 0)
        return rf_wrap(err, "cannot record this node's CPU in the cluster");
    return 0;
}
