/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest vpn revoke: a device was lost or stolen. */
#include "installer/cli/office/user_command.h"
#include "installer/run/audit.h"
#include "postinstall/network/vpn.h"
#include "postinstall/office/users.h"

/* Adds "name" and "password" to `result`. */
static int reset_owner(const rf_node_model *model, const struct rf_peer *peer, const char *directory, json_t *result,
                       rf_error **err)
{
    const struct rf_node_guest *controller = rf_users_controller(model, directory, err);
    json_t *user = controller ? rf_user_reset(controller, peer->user, err) : NULL;
    if (!user)
        return rf_wrap(err, "the VPN key is revoked, but the password and sessions of %s still work", peer->user);
    return json_object_update_new(result, user);
}

static json_t *manual_steps(const struct rf_peer *peer, bool reset)
{
    json_t *steps = json_array();
    if (!reset)
        json_array_append_new(steps, json_sprintf("Run 'richtfest user reset %s'.", peer->user ?: "USER"));
    json_array_append_new(
        steps, peer->public_key
                   ? json_sprintf("Replace the `public_key` of %s in the profile, or remove the peer.", peer->name)
                   : json_sprintf("In a minute, set up the new device with 'richtfest vpn show %s'.", peer->name));
    json_array_append_new(steps,
                          json_string("Then run 'richtfest state export': an older export restores the lost key."));
    json_array_append_new(steps, json_string("If the device had joined the domain, delete its computer account."));
    json_array_append_new(
        steps, json_string("Change what else it stored: mailbox and other passwords, second factors, SSH keys."));
    return steps;
}

static void print_result(const json_t *result)
{
    printf("The key of %s is revoked.\n", rf_json_string(result, "peer"));
    rf_user_print_password(result);
    rf_user_print_steps(result);
}

static int revoke_device(struct rf_call *call, rf_error **err)
{
    const struct rf_user_options *options = call->options;
    const struct rf_peer *peer = rf_vpn_peer_named(call->node.profile, call->words[0], err);
    if (!peer || rf_vpn_revoke(call->node.model, peer, err) < 0)
        return -1;
    rf_autojson json_t *result = json_pack("{s:s}", "peer", peer->name);
    const bool reset = peer->user && reset_owner(call->node.model, peer, options->directory, result, err) == 0;
    const size_t missed = rf_user_enforce(call, result, NULL);
    json_object_set_new(result, "manual", manual_steps(peer, reset));
    /* It generates the new key, and opens SSH again if this peer was the admins' only way in. */
    rf_run_argv(rf_call_runner(call), RF_ARGV("systemctl", "start", "--no-block", "richtfest-apply.service"), NULL);
    rf_audit("vpn-revoke", "revoked VPN peer %s", peer->name);
    rf_call_print(call, json_incref(result), print_result);
    return *err ? -1 : missed ? RF_FAILED : RF_OK;
}

const struct rf_subcommand rf_cmd_vpn_revoke = {
    RF_COMMAND("vpn revoke", "[--directory GUEST] [--json] PEER", revoke_device),
    .summary = "lock out a lost device: its VPN key, and its user's password and sessions",
    .help = "Resets the peer's `user` like 'user reset', and lists what is left to do by hand. This cannot be undone.\n"
            "Exit status 3: a guest or node was not reached.\n",
    RF_USER_COMMAND(RF_USER_OPTIONS),
    .words = {1, 1, "expected one peer"},
    .effects = RF_CHANGES_NODE | RF_CHANGES_USERS,
};
