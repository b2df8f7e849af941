/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/rpc/copy_verbs.h"

#include "base/core/memory.h"
#include "installer/engine/on_node.h"
#include "installer/jobs/recover_steps.h"
#include "installer/run/session.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/sync.h"
#include "postinstall/guest/kept.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/recovery/local.h"
#include "postinstall/replication/copy.h"
#include "postinstall/replication/history.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/replication/move.h"
#include "postinstall/replication/receive.h"
#include "postinstall/replication/role.h"
#include "postinstall/replication/stale.h"

#include <signal.h>

int rf_verb_copy_offer(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    struct rf_step_env env = {.runner = request->runner};
    const char *name = rf_json_string(request->args, "guest");
    const json_t *version = json_object_get(request->args, "version");
    if (rf_cluster_pull(request->cluster, request->runner, request->caller, version, err) < 0 ||
        rf_on_node_open_partly(&node, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_receive_admit(node.model, name, request->caller->id, err);
    if (!guest || rf_stale_retire(node.model, &env, name, err) < 0) /* it may have only just heard of the failover */
        return -1;
    *ret_result = rf_receive_offer(guest, request->args, err);
    return *ret_result ? 0 : -1;
}

int rf_verb_copy_receive(const struct rf_rpc_request *request, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autofree char *kill_at = rf_session_kill_at();
    struct rf_step_env env = {.runner = request->runner};
    struct rf_stream stream = {.in = STDIN_FILENO, .out = STDOUT_FILENO};
    signal(SIGPIPE, SIG_IGN);
    if (rf_on_node_open_partly(&node, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_receive_admit(node.model, request->words, request->caller->id, err);
    return guest ? rf_receive(guest, &env, &stream, kill_at, err) : -1;
}

int rf_verb_copy_adopt(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    struct rf_step_env env = {.runner = request->runner};
    if (rf_on_node_open_partly(&node, err) < 0)
        return -1;
    rf_automove struct rf_move move = {
        .model = node.model, .env = &env, .side = RF_MOVE_TARGET, .name = rf_json_string(request->args, "guest")};
    return rf_move_open(&move, true, err) < 0 ? -1 : rf_target_adopt_copy(&move, request->args, ret_result, err);
}

static const struct rf_node_guest *open_guest(const struct rf_rpc_request *request, struct rf_on_node *ret_node,
                                              rf_error **err)
{
    const char *name = rf_json_string(request->args, "guest");
    if (rf_on_node_open_partly(ret_node, err) < 0)
        return NULL;
    const struct rf_node_guest *guest = name ? rf_node_guest_named(ret_node->model, name) : NULL;
    if (!guest)
        rf_fail(err, RF_BAD_MACHINE,
                "the profile has no usable guest of that name; run 'richtfest apply --node' there");
    return guest;
}

int rf_verb_copy_point(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    const struct rf_node_guest *guest = open_guest(request, &node, err);
    if (!guest || rf_pool_there(node.model, err) < 0)
        return -1;
    *ret_result = json_pack("{s:o*}", "point", rf_copy_examine(guest, request->runner));
    return 0;
}

int rf_verb_copy_lost(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    rf_autoonnode struct rf_on_node node = {0};
    const struct rf_node_guest *guest = open_guest(request, &node, err);
    if (!guest)
        return -1;
    const bool from_standby =
        rf_copy_role(guest) == RF_COPY_SOURCE && rf_same(rf_copy_standby(guest), request->caller->id);
    return from_standby ? rf_history_note_loss(guest, err) : 0;
}

int rf_verb_copy_kept(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    const struct rf_node_guest *guest =
        *rf_json_field(request->args, "guest") ? open_guest(request, &node, NULL) : NULL;
    rf_runner *checker = rf_json_true(request->args, "check") ? request->runner : NULL;
    (void)err;
    *ret_result = json_pack("{s:o,s:o,s:o,s:o*}", "paths", rf_kept_list("", NULL, RF_KEPT_ANY), "times",
                            rf_kept_times(""), "copies", rf_copy_points(&(rf_node_model){.root = (char *)""}), "sets",
                            guest ? rf_data_sets(guest, checker, false) : NULL);
    return 0;
}

int rf_verb_copy_source(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    const struct rf_node_guest *guest = open_guest(request, &node, err);
    if (!guest)
        return -1;
    const struct rf_lineage lineage = rf_lineage_of(guest);
    *ret_result = rf_fork_json(lineage.fork);
    if (rf_guest_has_disks_of(request->runner, guest, NULL))
        json_object_set_new(*ret_result, "lineage", json_string(lineage.id));
    json_object_set_new(*ret_result, "copied", json_boolean(rf_history_has_sent(guest, lineage)));
    return 0;
}

int rf_verb_copy_drop(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    rf_autoonnode struct rf_on_node node = {0};
    const struct rf_node_guest *guest = open_guest(request, &node, err);
    if (!guest)
        return -1;
    const bool obsolete = rf_copy_role(guest) == RF_COPY_NONE && rf_same(guest->host, request->caller->id);
    return obsolete ? rf_copy_drop(node.model, guest->asked->name, err) : 0;
}

int rf_verb_guest_recover(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    (void)ret_result;
    return rf_recovery_serve(request->args, request->runner, err);
}
