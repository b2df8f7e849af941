/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/login.h"

#include "base/core/json.h"
#include "postinstall/cluster/share.h"

int rf_login_set(const rf_node_model *model, rf_runner *runner, const char *file, const json_t *account,
                 const char *password, rf_error **err)
{
    const rf_cluster *cluster = model->cluster;
    rf_autojson json_t *login = json_deep_copy(account);
    json_object_set_new(login, "password", json_string(password));
    if (!cluster || !cluster->leader)
        return rf_login_store(model->root, file, login, err);
    return rf_login_submit(cluster, runner, file, login, err);
}
