/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/cluster_steps.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/lock.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/network/front.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/routing.h"
#include "postinstall/network/second_link.h"

#include <glob.h>
#include <string.h>

static bool present(const char *root, const char *path)
{
    rf_autofree char *full = rf_format("%s%s", root, path);
    return rf_exists(full);
}

void rf_cluster_network_facts(json_t *files, const char *root)
{
    rf_autofree char *pattern =
        rf_format("%s{" RF_UNIT_DIR "richtfest-*.service," RF_MESH_DIR "rf*.conf," RF_BIRD_FILE "," RF_ROUTING_SYSCTL
                  "," RF_SECOND_LINK_FILE ",/etc/systemd/{network,system/caddy.service.d}/richtfest-front.conf}",
                  root);
    RF_CLEANUP(globfree) glob_t found = {0};
    if (!present(root, RF_UNIT_DIR RF_MESH_UNIT) || glob(pattern, GLOB_BRACE, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char hex[RF_SHA256_HEX];
        if (rf_sha256_file(found.gl_pathv[i], hex, NULL, NULL, NULL) == 0)
            json_object_set_new(files, found.gl_pathv[i] + strlen(root), json_string(hex));
    }
}

typedef int cluster_action(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err);

/* `apply` and `cluster sync` run concurrently. Each acts under a lock on a fresh view, so that a plan made earlier
 * cannot restore a revoked key or a former leader's role. */
static int with_current_view(const rf_node_model *model, struct rf_step_env *env, cluster_action *action,
                             rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    if (rf_record_lock(rf_record(model->root, RF_LOCK_MESH, NULL), "cluster network", &lock, err) < 0)
        return -1;
    if (model->cluster->state == RF_CLUSTER_REMOVED)
        return action(model, model->cluster, env->runner, err);
    rf_autocluster rf_cluster *cluster = rf_cluster_load(model->root, err);
    return cluster ? action(model, cluster, env->runner, err) : -1;
}

static int check_mesh(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    (void)err;
    const struct rf_mesh mesh = rf_mesh_of(model->profile, cluster);
    return rf_mesh_applied(&mesh, runner);
}

static int change_mesh(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    const struct rf_mesh mesh = rf_mesh_of(model->profile, cluster);
    return rf_mesh_apply(&mesh, runner, err);
}

static enum rf_probe mesh_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return with_current_view(arg, env, check_mesh, err);
}

/* A peer whose endpoint does not resolve must not keep local guests down; systemd and `cluster sync` retry. */
static int mesh_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)err;
    rf_autoerror rf_error *why = NULL;
    if (with_current_view(arg, env, change_mesh, &why) < 0) {
        rf_autofree char *text = rf_error_text(why);
        rf_step_note(env, "the mesh is incomplete: %s", text);
    }
    return 0;
}

static int mesh_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)arg;
    if (!rf_unit_active(env->runner, RF_MESH_UNIT))
        return rf_fail(err, RF_FAILED, "the mesh did not start; see `journalctl -u " RF_MESH_UNIT "`");
    return 0;
}

static enum rf_probe routing_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)err;
    const rf_node_model *model = arg;
    rf_autoservice struct rf_service bird = rf_routing_bird(model), monitor = rf_routing_monitor(model);
    return rf_service_applied(&bird, model->root, env->runner) &&
           rf_service_applied(&monitor, model->root, env->runner);
}

static int routing_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    rf_autoservice struct rf_service bird = rf_routing_bird(model), monitor = rf_routing_monitor(model);
    if (rf_service_apply(&bird, model->root, env->runner, err) < 0)
        return -1;
    return rf_service_apply(&monitor, model->root, env->runner, err);
}

/* A leader that has booted may have been replaced meanwhile, and must not draw the outside traffic to itself. */
static bool holds_front(const rf_cluster *cluster)
{
    return cluster->leader == cluster->self && rf_cluster_confirmed(cluster);
}

/* The role is the leader's, unless Pacemaker places it. */
static bool front_misplaced(const rf_cluster *cluster)
{
    if (cluster->state == RF_CLUSTER_MEMBER && rf_cluster_setting(cluster, "ha"))
        return false;
    return rf_front_active(cluster->root) != holds_front(cluster);
}

/* A switch_url that was added while the role was active. */
static bool switch_idle(const rf_node_model *model, rf_runner *runner)
{
    rf_autofree char *state = NULL;
    return rf_front_switch_pending(model) &&
           rf_run_output(runner, RF_ARGV("systemctl", "show", "-P", "ActiveState", RF_FRONT_SWITCH_UNIT), &state,
                         NULL) == 0 &&
           strcmp(state, "inactive\n") == 0;
}

static int check_front(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    (void)err;
    rf_autoservice struct rf_service units = rf_front_units(model);
    return rf_service_applied(&units, model->root, runner) && !front_misplaced(cluster);
}

static int place_front(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    if (front_misplaced(cluster))
        return rf_run_service(runner, RF_ARGV("systemctl", holds_front(cluster) ? "start" : "stop", RF_FRONT_UNIT),
                              err);
    return switch_idle(model, runner) ? rf_run_service(runner, RF_ARGV("systemctl", "start", RF_FRONT_SWITCH_UNIT), err)
                                      : 0;
}

static int change_front(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    rf_autoservice struct rf_service units = rf_front_units(model);
    return rf_service_apply(&units, model->root, runner, err) < 0 ? -1 : place_front(model, cluster, runner, err);
}

static enum rf_probe front_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return with_current_view(arg, env, check_front, err);
}

static int front_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return with_current_view(arg, env, change_front, err);
}

static const struct rf_step_ops step_mesh = {"mesh", mesh_probe, mesh_apply, mesh_verify};
static const struct rf_step_ops step_routing = {"routing", routing_probe, routing_apply, NULL};
static const struct rf_step_ops step_front = {"front", front_probe, front_apply, NULL};

static struct rf_step *add_step(rf_plan *plan, const struct rf_step_ops *ops, const rf_node_model *model,
                                const char *title)
{
    return rf_plan_add(plan, ops, model, RF_PHASE_NODE, ops->name, "%s", title);
}

void rf_cluster_network_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    if (!model->cluster || !model->cluster->leader)
        return;
    const json_t *files = json_object_get(facts, "files");
    const struct rf_mesh mesh = rf_mesh_of(model->profile, model->cluster);
    rf_autoservice struct rf_service bird = rf_routing_bird(model), monitor = rf_routing_monitor(model),
                                     front = rf_front_units(model);
    struct rf_step *step = add_step(plan, &step_mesh, model, "Configure the cluster's WireGuard mesh");
    step->done = rf_mesh_recorded(&mesh, files);
    step = add_step(plan, &step_routing, model, "Route guest traffic between the nodes");
    step->done = rf_service_recorded(&bird, files) && rf_service_recorded(&monitor, files);
    step = add_step(plan, &step_front, model, "Configure the front role for HTTPS and the VPN");
    step->done = rf_service_recorded(&front, files);
    rf_second_link_plan_add(model, files, plan);
}

static int follow(const rf_node_model *model, const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    const int mesh = present(model->root, RF_UNIT_DIR RF_MESH_UNIT) ? change_mesh(model, cluster, runner, err) : 0;
    if (present(model->root, RF_UNIT_DIR RF_FRONT_UNIT) &&
        place_front(model, cluster, runner, mesh < 0 ? NULL : err) < 0)
        return -1;
    return mesh;
}

int rf_cluster_network_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    return model->cluster ? with_current_view(model, env, follow, err) : 0;
}
