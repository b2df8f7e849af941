// SPDX-License-Identifier: GPL-3.0-or-later
#include "postinstall/cluster/staff_passwords.h"

#include "postinstall/host/staff.h"

json_t *rf_staff_exchange(const rf_cluster *cluster, rf_runner *runner, rf_error **err)
{
    rf_autojson json_t *own = rf_staff_passwords(cluster->root);
    rf_autojson json_t *answers =
        rf_rpc_all(cluster, runner, &(struct rf_rpc_call){.verb = RF_STAFF_VERB, .args = own});
    for (void *at = json_object_iter(answers); at; at = json_object_iter_next(answers, at))
        if (rf_staff_merge_passwords(runner, cluster->root, rf_rpc_result(answers, json_object_iter_key(at)), err) < 0)
            return NULL;
    return RF_STEAL(answers);
}

int rf_verb_staff_passwords(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    *ret_result = rf_staff_passwords(request->cluster->root);
    return rf_staff_merge_passwords(request->runner, request->cluster->root, request->args, err);
}

int rf_staff_follow(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autojson json_t *present = rf_staff_present(model->root); /* a removed account stays until the next apply */
    if (!model->profile->access.staff_count && !json_object_size(present))
        return 0;
    rf_autojson json_t *answers = rf_staff_exchange(model->cluster, env->runner, err);
    return answers ? 0 : -1;
}
