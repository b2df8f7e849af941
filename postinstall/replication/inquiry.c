/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/inquiry.h"

#include "postinstall/cluster/rpc.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/role.h"

enum { CALL_SECONDS = 30 };

static int call(const struct rf_node_guest *guest, rf_runner *runner, const struct rf_cluster_member *member,
                const char *verb, json_t **ret_result, rf_error **err)
{
    rf_autojson json_t *args = json_pack("{s:s}", "guest", guest->asked->name);
    return rf_rpc(guest->node->cluster, runner, member, &(struct rf_rpc_call){verb, args, CALL_SECONDS}, ret_result,
                  err);
}

int rf_copy_locate(const struct rf_node_guest *guest, rf_runner *runner, json_t **ret_point, rf_error **err)
{
    const rf_cluster *cluster = guest->node->cluster;
    const char *name = guest->asked->name;
    const char *standby = rf_copy_recorded_standby(cluster, name) ?: rf_copy_standby(guest);
    const struct rf_cluster_member *holder = rf_cluster_member(cluster, standby);
    rf_autojson json_t *point = cluster ? rf_copy_point(guest->node, name, NULL) : NULL, *answer = NULL;
    const char *node = point ? cluster->self->id : standby;
    if (!point && holder && holder != cluster->self) {
        if (call(guest, runner, holder, RF_COPY_POINT_VERB, &answer, err) < 0)
            return rf_wrap(err, "cannot ask %s for its copy of %s", standby, name);
        point = json_incref(json_object_get(answer, "point"));
    }
    json_object_set_new(point, "node", json_string(node));
    *ret_point = RF_STEAL(point);
    return 0;
}

void rf_copy_report_missing(const struct rf_node_guest *guest, rf_runner *runner)
{
    const rf_node_model *model = guest->node;
    const char *name = guest->asked->name;
    const struct rf_cluster_member *host = rf_cluster_member(model->cluster, guest->host);
    if (!host || rf_copy_role(guest) != RF_COPY_STANDBY || rf_copy_transferring(model, name) ||
        !rf_ha_same(rf_copy_recorded_standby(model->cluster, name), model->cluster->self->id))
        return;
    rf_autojson json_t *point = rf_copy_point(model, name, NULL);
    if (!point && rf_pool_there(model, NULL) == 0)
        call(guest, runner, host, RF_COPY_LOST_VERB, NULL, NULL);
}
