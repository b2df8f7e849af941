/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/rpc/verbs.h"

#include "installer/engine/cluster_validate.h"
#include "installer/engine/on_node.h"
#include "installer/jobs/recover_steps.h"
#include "installer/rpc/copy_verbs.h"
#include "installer/rpc/move_client.h"
#include "installer/rpc/move_verbs.h"
#include "installer/rpc/remote_command.h"
#include "installer/run/audit.h"
#include "installer/status/cluster_status.h"
#include "postinstall/backup/creation.h"
#include "postinstall/cluster/backup_keys.h"
#include "postinstall/cluster/membership.h"
#include "postinstall/cluster/share.h"
#include "postinstall/cluster/staff_passwords.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/protection.h"
#include "postinstall/ha/replicas.h"
#include "postinstall/model/revocations.h"
#include "postinstall/office/enforce.h"
#include "postinstall/replication/inquiry.h"
#include "postinstall/sharing/orphans.h"
#include "postinstall/sharing/owner.h"
#include "postinstall/update/turn.h"

static int enforce_revocations(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_on_node_open(&node, err) < 0 || rf_revocations_merge(node.model, request->args, err) < 0)
        return -1;
    *ret_result =
        rf_enforce_here(node.model, request->runner, true, rf_json_string(request->args, RF_ENFORCE_HANDOVER));
    return 0;
}

const struct rf_rpc_verb rf_member_verbs[] = {
    {.name = "version", .handle = rf_verb_version},
    {.name = "fetch", .handle = rf_verb_fetch},
    {.name = "store", .handle = rf_verb_store},
    {.name = "update", .handle = rf_verb_update},
    {.name = "share", .handle = rf_verb_share},
    {.name = "validate", .handle = rf_verb_validate},
    {.name = RF_BACKUP_KEYS_VERB, .handle = rf_verb_backup_keys},
    {.name = RF_CREATING_VERB, .handle = rf_verb_backup_creating},
    {.name = "status", .handle = rf_verb_status},
    {.name = "ticket", .handle = rf_verb_ticket},
    {.name = "admit", .handle = rf_verb_admit},
    {.name = "remove", .handle = rf_verb_remove},
    {.name = "move", .stream = rf_verb_move},
    {.name = "move-check", .handle = rf_verb_move_check},
    {.name = "move-prepare", .handle = rf_verb_move_prepare},
    {.name = "move-receive", .stream = rf_verb_move_receive},
    {.name = "move-checksum", .handle = rf_verb_move_checksum},
    {.name = "move-state", .handle = rf_verb_move_state},
    {.name = "move-arrive", .handle = rf_verb_move_arrive},
    {.name = "move-discard", .handle = rf_verb_move_discard},
    {.name = "move-room", .handle = rf_verb_move_room},
    {.name = "drain-lead", .handle = rf_verb_drain_lead},
    {.name = "libvirt", .stream = rf_verb_libvirt},
    {.name = "ha-prepare", .handle = rf_verb_ha_prepare},
    {.name = "ha-state", .handle = rf_verb_ha_state},
    {.name = "ha-leave", .handle = rf_verb_ha_leave},
    {.name = "copy-offer", .handle = rf_verb_copy_offer},
    {.name = "copy-receive", .stream = rf_verb_copy_receive},
    {.name = "copy-adopt", .handle = rf_verb_copy_adopt},
    {.name = RF_COPY_POINT_VERB, .handle = rf_verb_copy_point},
    {.name = RF_COPY_KEPT_VERB, .handle = rf_verb_copy_kept},
    {.name = RF_COPY_LOST_VERB, .handle = rf_verb_copy_lost},
    {.name = RF_COPY_SOURCE_VERB, .handle = rf_verb_copy_source},
    {.name = RF_COPY_DROP_VERB, .handle = rf_verb_copy_drop},
    {.name = RF_RECOVER_VERB, .handle = rf_verb_guest_recover},
    {.name = "update-turn", .handle = rf_verb_update_turn},
    {.name = RF_ENFORCE_VERB, .handle = enforce_revocations},
    {.name = RF_LOGIN_VERB, .handle = rf_verb_store_login},
    {.name = RF_YIELD_VERB, .handle = rf_verb_pool_yield},
    {.name = RF_USED_VERB, .handle = rf_verb_pool_used},
    {.name = RF_RUN_CHECK_VERB, .handle = rf_verb_run_check},
    {.name = RF_RUN_VERB, .stream = rf_verb_run},
    {.name = RF_STAFF_VERB, .handle = rf_verb_staff_passwords},
    /* end */
    {0},
};

static int logged_join(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    const int outcome = rf_verb_join(request, ret_result, err);
    rf_audit("cluster-join", "%s a join with ticket %s", outcome < 0 ? "refused" : "accepted", request->ticket);
    return outcome;
}

const struct rf_rpc_verb rf_ticket_verbs[] = {
    {.name = "join", .handle = logged_join},
    {0},
};
