/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/vpn_users.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/model/record.h"
#include "postinstall/model/revocations.h"
#include "postinstall/office/users.h"

#include <string.h>
#include <strings.h>

enum { PING_SECONDS = 5, INTERVAL_SECONDS = 3600 };

json_t *rf_users_if_reachable(const struct rf_node_guest *controller)
{
    rf_autoagent rf_agent *agent = rf_agent_anywhere(controller);
    rf_autoerror rf_error *ignored = NULL; /* the controller's own checks report why */
    return rf_agent_ping(agent, PING_SECONDS, &ignored) < 0 ? NULL : rf_users_list(controller, &ignored);
}

static json_t *load(const rf_node_model *model)
{
    return rf_record_load(rf_record(model->root, RF_REC_VPN_USERS, NULL));
}

/* The accounts of all domains; NULL if one did not answer. */
static json_t *all_accounts(const rf_node_model *model, rf_users_source *source)
{
    rf_autojson json_t *accounts = json_array();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++) {
        if (rf_revocations_domain(guest) != guest)
            continue;
        rf_autojson json_t *list = source(guest);
        if (!list)
            return NULL;
        json_array_extend(accounts, json_object_get(list, "users"));
    }
    return RF_STEAL(accounts);
}

static const char *state_of(const json_t *accounts, const char *user)
{
    const char *state = "missing";
    for (size_t i = 0; i < json_array_size(accounts); i++) {
        const json_t *account = json_array_get(accounts, i);
        if (strcasecmp(rf_json_string(account, "name") ?: "", user) != 0)
            continue;
        if (!rf_json_true(account, "disabled") && !rf_json_true(account, "expired"))
            return "active";
        state = "disabled";
    }
    return state;
}

static bool has_owned_peer(const rf_profile *profile)
{
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        if (profile->access.vpn.peers[i].user)
            return true;
    return false;
}

/* The first domain controller if it runs here, so that a cluster raises each alert once; NULL: nothing to check. */
static const struct rf_node_guest *reporter(const rf_node_model *model)
{
    if (model->directories_count || !has_owned_peer(model->profile))
        return NULL;
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (rf_revocations_domain(guest) == guest)
            return rf_guest_is_local(guest) && rf_guest_settled(guest) ? guest : NULL;
    return NULL;
}

void rf_vpn_users_check(const rf_node_model *model, rf_users_source *source, time_t now)
{
    if (!reporter(model))
        return;
    rf_autojson json_t *accounts = all_accounts(model, source), *before = accounts ? NULL : load(model);
    json_t *users = json_incref(json_object_get(before, "users")) ?: json_object();
    for (size_t i = 0; accounts && i < model->profile->access.vpn.peers_count; i++) {
        const char *user = model->profile->access.vpn.peers[i].user;
        /* Otherwise `user enable` would raise a warning until the next check. */
        if (user && !rf_revocations_disabled(model, user))
            json_object_set_new(users, user, json_string(state_of(accounts, user)));
    }
    rf_autojson json_t *record = json_pack("{s:I,s:o}", "time", (json_int_t)now, "users", users);
    rf_record_save(rf_record(model->root, RF_REC_VPN_USERS, NULL), record, NULL); /* a full disk has its own alert */
}

bool rf_vpn_users_due(const rf_node_model *model, time_t now)
{
    rf_autojson json_t *record = load(model);
    return llabs(now - rf_json_integer(record, "time", 0)) >= INTERVAL_SECONDS;
}

static json_t *message_of(const struct rf_peer *peer, const char *state)
{
    if (strcmp(state, "missing") == 0)
        return json_sprintf("VPN peer %s belongs to %s, who is no user of the domain; correct its `user` in the "
                            "profile, or remove the peer",
                            peer->name, peer->user);
    if (strcmp(state, "disabled") == 0)
        return json_sprintf("VPN peer %s can still connect, because %s is disabled only in the domain; run 'richtfest "
                            "user disable %s'",
                            peer->name, peer->user, peer->user);
    return NULL;
}

json_t *rf_vpn_users_problems(const struct rf_node_guest *guest)
{
    const rf_node_model *model = guest->node;
    rf_autojson json_t *record = reporter(model) == guest ? load(model) : NULL;
    json_t *problems = json_array();
    for (size_t i = 0; i < model->profile->access.vpn.peers_count; i++) {
        const struct rf_peer *peer = &model->profile->access.vpn.peers[i];
        const char *state = peer->user ? rf_json_string(json_object_get(record, "users"), peer->user) : NULL;
        json_t *message = state && !rf_revocations_disabled(model, peer->user) ? message_of(peer, state) : NULL;
        rf_autofree char *key = rf_format("guest/%s/vpn/%s", guest->asked->name, peer->name);
        if (message)
            json_array_append_new(problems, json_pack("{s:s,s:o,s:b}", "key", key, "message", message, "fails", false));
    }
    return problems;
}
