/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/rpc/move_verbs.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "installer/engine/on_node.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/sync.h"
#include "postinstall/cluster/update.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/move/target.h"
#include "postinstall/move/transfer.h"

#include <errno.h>
#include <string.h>

static int serve(const struct rf_rpc_request *request, rf_target_verb *verb, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    const json_t *version = json_object_get(request->args, "version");
    if (rf_cluster_pull(request->cluster, request->runner, request->caller, version, err) < 0 ||
        rf_on_node_open_partly(&node, err) < 0)
        return -1;
    struct rf_step_env env = {.runner = request->runner};
    rf_automove struct rf_move move = {
        .model = node.model, .env = &env, .side = RF_MOVE_TARGET, .name = rf_json_string(request->args, "guest")};
    return rf_move_open(&move, true, err) < 0 ? -1 : verb(&move, request->args, ret_result, err);
}

int rf_verb_move_check(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(request, rf_target_check, ret_result, err);
}

int rf_verb_move_prepare(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(request, rf_target_prepare, ret_result, err);
}

int rf_verb_move_checksum(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(request, rf_target_checksum, ret_result, err);
}

int rf_verb_move_state(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(request, rf_target_state, ret_result, err);
}

int rf_verb_move_arrive(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(request, rf_target_arrive, ret_result, err);
}

int rf_verb_move_discard(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    return serve(request, rf_target_discard, ret_result, err);
}

int rf_verb_move_receive(const struct rf_rpc_request *request, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *words = rf_strdup(request->words);
    char *rest = words;
    if (rf_on_node_open_partly(&node, err) < 0)
        return -1;
    rf_automove struct rf_move move = {.model = node.model, .side = RF_MOVE_TARGET, .name = strsep(&rest, " ")};
    const char *id = strsep(&rest, " ");
    const size_t index = rest ? strtoul(rest, NULL, 10) : 0;
    return rf_move_open(&move, true, err) < 0 ? -1 : rf_transfer_receive(&move, id ? id : "", index, stdin, err);
}

int rf_verb_move_room(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)request;
    rf_autoonnode struct rf_on_node node = {0};
    uint64_t left;
    if (rf_on_node_open_partly(&node, err) < 0 || rf_domain_memory_left(node.model, &left, err) < 0)
        return -1;
    *ret_result = json_pack("{s:I}", "memory", (json_int_t)left);
    return 0;
}

int rf_verb_drain_lead(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    rf_autojson json_t *answers = NULL;
    if (rf_cluster_sync(request->cluster, request->runner, &answers, err) < 0)
        return -1;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(request->cluster->root, err);
    if (!fresh)
        return -1;
    /* Nobody has confirmed that a silent leader is off. */
    if (fresh->leader != fresh->self && !rf_rpc_result(answers, fresh->leader->id))
        return rf_fail(err, RF_FAILED, "the leader %s does not answer", fresh->leader->id);
    return rf_cluster_lead_after(fresh, request->runner, answers, err);
}

int rf_verb_libvirt(const struct rf_rpc_request *request, rf_error **err)
{
    (void)request;
    execlp("virt-ssh-helper", "virt-ssh-helper", RF_LIBVIRT_URI, (char *)NULL);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot run virt-ssh-helper");
}
