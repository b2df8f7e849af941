/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/inquiry.h"

#include "base/core/installed.h"
#include "base/core/memory.h"
#include "postinstall/cluster/rpc.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/newest.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/role.h"

enum { CALL_SECONDS = 120, SOURCE_SECONDS = 3600 };

/* NULL if `node` is no member or fails. */
static json_t *ask(const rf_cluster *cluster, rf_runner *runner, const char *node, const char *verb, const char *name)
{
    const struct rf_cluster_member *member = rf_cluster_member(cluster, node);
    rf_autojson json_t *args = json_pack("{s:s}", "guest", name);
    const struct rf_rpc_call call = {verb, args, rf_same(verb, RF_COPY_SOURCE_VERB) ? SOURCE_SECONDS : CALL_SECONDS};
    json_t *result = NULL;
    return member && rf_rpc(cluster, runner, member, &call, &result, NULL) == 0 ? result : NULL;
}

static json_t *ask_others(const struct rf_node_guest *guest, rf_runner *runner, const char *verb, const json_t *earlier)
{
    const rf_cluster *cluster = guest->node->cluster;
    rf_autojson json_t *args = json_pack("{s:s}", "guest", guest->asked->name);
    const struct rf_rpc_call call = {verb, args, CALL_SECONDS};
    return earlier ? rf_rpc_reachable(cluster, runner, earlier, &call) : rf_rpc_all(cluster, runner, &call);
}

static bool may_have_copies(const struct rf_node_guest *guest)
{
    return rf_copy_standby(guest) || rf_cluster_entry(guest->node->cluster, guest->asked->name).standby;
}

json_t *rf_copy_examine(const struct rf_node_guest *guest, rf_runner *runner)
{
    json_t *point = rf_copy_point(guest->node, guest->asked->name, NULL);
    if (!point)
        return rf_copy_remains(guest->node, guest->asked->name);
    if (rf_copy_require_intact(guest->node, runner, point, NULL) < 0)
        json_object_set_new(point, "damaged", json_true());
    if (rf_copy_modified(guest->node, point))
        json_object_set_new(point, "changed", json_true());
    return point;
}

json_t *rf_copies_locate(const struct rf_node_guest *guest, rf_runner *runner, const json_t *answers)
{
    const rf_cluster *cluster = guest->node->cluster;
    json_t *copies = json_object(), *answer;
    const char *node;
    if (!cluster || cluster->state != RF_CLUSTER_MEMBER)
        return copies;
    rf_autojson json_t *all = ask_others(guest, runner, RF_COPY_POINT_VERB, answers);
    json_object_set_new(copies, cluster->self->id, rf_copy_examine(guest, runner));
    json_object_foreach(all, node, answer)
    {
        const json_t *result = rf_rpc_result(all, node);
        if (result || may_have_copies(guest)) /* a copy outlasts `replicate`, but most guests have never had one */
            json_object_set(copies, node, result ? json_object_get(result, "point") : json_null());
    }
    return copies;
}

static bool same_lineage(const json_t *one, const json_t *other)
{
    return rf_same(rf_json_string(one, "lineage"), rf_json_string(other, "lineage"));
}

bool rf_copy_replaced_on(const rf_cluster *cluster, rf_runner *runner, const char *node, const json_t *point,
                         struct rf_fork known)
{
    rf_autojson json_t *answer = ask(cluster, runner, node, RF_COPY_POINT_VERB, rf_json_string(point, "guest"));
    const json_t *other = json_object_get(answer, "point");
    return same_lineage(point, other) && !json_object_get(other, "damaged") && !json_object_get(other, "changed") &&
           !rf_version_newer(rf_version_of(point), rf_version_of(other)) && !rf_fork_later(rf_fork_of(other), known);
}

bool rf_copy_host_has_disks(const struct rf_node_guest *guest, rf_runner *runner, struct rf_lineage *ret_lineage)
{
    rf_autojson json_t *source =
        ask(guest->node->cluster, runner, guest->host, RF_COPY_SOURCE_VERB, guest->asked->name);
    *ret_lineage = rf_lineage_named(rf_json_string(source, "lineage"));
    ret_lineage->fork = rf_fork_of(source);
    return *ret_lineage->id;
}

/* A host of release 0.2.0 cannot be asked. The leader refuses the removal of a standby whose host is down. */
static bool may_be_last_copy(const struct rf_node_guest *guest, rf_runner *runner, const char *node)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name, *standby = rf_cluster_entry(cluster, name).standby;
    const bool is_standby = rf_same(standby ?: guest->asked->replicate.to, node);
    const bool former_host = rf_same(rf_cluster_entry(cluster, name).former, node);
    if (!rf_cluster_member(cluster, node))
        return false;
    rf_autojson json_t *answer = ask(cluster, runner, node, RF_COPY_POINT_VERB, name);
    const json_t *point = json_object_get(answer, "point");
    if (point ? !is_standby && rf_copy_replaced_on(cluster, runner, standby, point, rf_fork_of(point)) : answer != NULL)
        return false;
    rf_autojson json_t *source = ask(cluster, runner, guest->host, RF_COPY_SOURCE_VERB, name);
    if (!source)
        return !rf_same(standby, node) && point;
    const bool intact = json_object_get(source, "lineage"), copied = rf_json_true(source, "copied");
    if (!point) /* a silent node may also be a former standby, which keeps its copy until the next has one */
        return is_standby ? !intact || (!former_host && !copied) : !intact && !copied;
    return !same_lineage(point, source) || rf_version_left_behind(rf_version_of(point), rf_fork_of(source));
}

static int refuse_removal(const char *node, const char *name, const char *cause, rf_error **err)
{
    return rf_fail(err, RF_BAD_MACHINE,
                   "%s may have the only copy of %s, %s; to return to that copy, see " RF_DOCS
                   "/how-to/replication.md#a-guest-that-was-deleted-or-created-again; to give it up, add "
                   "--abandon-guests",
                   node, name, cause);
}

int rf_copies_check_removal(const rf_node_model *model, rf_runner *runner, const char *node, rf_error **err)
{
    rf_autojson json_t *answer = ask(model->cluster, runner, node, RF_COPY_KEPT_VERB, "");
    json_t *held = json_object_get(answer, "copies"), *value;
    const char *name;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if ((may_have_copies(guest) || json_object_get(held, guest->asked->name)) &&
            may_be_last_copy(guest, runner, node))
            return refuse_removal(node, guest->asked->name, "whose disks are unavailable or were replaced", err);
    json_t *guests = json_object_get(model->cluster->shared, "guests");
    json_object_foreach(answer ? held : guests, name, value)
    {
        if (!rf_node_guest_named(model, name) && (answer || rf_same(rf_json_string(value, "standby"), node)))
            return refuse_removal(node, name, "which has left the profile", err);
    }
    return 0;
}

int rf_copies_drop_others(const struct rf_node_guest *guest, rf_runner *runner, rf_error **err)
{
    json_decref(ask_others(guest, runner, RF_COPY_DROP_VERB, NULL));
    return rf_copy_drop(guest->node, guest->asked->name, err);
}

void rf_copy_report_missing(const struct rf_node_guest *guest, rf_runner *runner)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    if (rf_copy_role(guest) != RF_COPY_STANDBY || rf_copy_transferring(model, name) ||
        !rf_same(rf_cluster_entry(model->cluster, name).standby, model->cluster->self->id))
        return;
    rf_autojson json_t *point = rf_copy_point(model, name, NULL);
    if (rf_copy_unusable(model, name, point) && !rf_pool_unmounted(model->root))
        json_decref(ask(model->cluster, runner, guest->host, RF_COPY_LOST_VERB, name));
}

json_t *rf_copies_kept_on(const rf_cluster *cluster, rf_runner *runner, const char *node)
{
    rf_autojson json_t *answer = ask(cluster, runner, node, RF_COPY_KEPT_VERB, "");
    return json_incref(json_object_get(answer, "paths"));
}
