/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/login.h"

#include "base/core/json.h"
#include "postinstall/cluster/update.h"

enum { SECONDS = 300 };

static int store_and_share(const rf_cluster *cluster, rf_runner *runner, const json_t *args, rf_error **err)
{
    if (cluster->leader != cluster->self)
        return rf_fail(err, RF_FAILED, "this node is no longer the leader; try again");
    if (rf_login_store(cluster->root, rf_json_string(args, "file") ?: "", json_object_get(args, "login"), err) < 0)
        return -1;
    return rf_cluster_share(cluster, runner, err);
}

int rf_verb_store_login(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    return store_and_share(request->cluster, request->runner, request->args, err);
}

int rf_login_set(const rf_node_model *model, rf_runner *runner, const char *file, const json_t *account,
                 const char *password, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    json_t *login = json_deep_copy(account);
    rf_autojson json_t *args = json_pack("{s:s,s:o}", "file", file, "login", login);
    json_object_set_new(login, "password", json_string(password));
    if (!cluster || !cluster->leader)
        return rf_login_store(model->root, file, login, err);
    if (cluster->leader == cluster->self)
        return store_and_share(cluster, runner, args, err);
    return rf_rpc(cluster, runner, cluster->leader, &(struct rf_rpc_call){RF_LOGIN_VERB, args, SECONDS}, NULL, err);
}
