/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest vpn revoke: a device was lost or stolen. */
#include "base/core/memory.h"
#include "base/run/hangup.h"
#include "installer/cli/json_output.h"
#include "installer/cli/office/user_command.h"
#include "installer/run/audit.h"
#include "postinstall/network/vpn.h"
#include "postinstall/office/users.h"

static const struct rf_option known[] = {RF_USER_OPTIONS, {0}};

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

static int revoke_device(const char *name, const struct rf_user_options *options, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_survive_hangup();
    const struct rf_peer *peer = rf_on_node_open(&node, err) < 0 ? NULL : rf_vpn_peer_named(node.profile, name, err);
    if (!peer || rf_vpn_revoke(node.model, peer, err) < 0)
        return -1;
    rf_autojson json_t *result = json_pack("{s:s}", "peer", peer->name);
    const bool reset = peer->user && reset_owner(node.model, peer, options->directory, result, err) == 0;
    const size_t missed = rf_user_enforce(node.model, result);
    json_object_set_new(result, "manual", manual_steps(peer, reset));
    /* It generates the new key, and opens SSH again if this peer was the admins' only way in. */
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_run_argv(runner, RF_ARGV("systemctl", "start", "--no-block", "richtfest-apply.service"), NULL);
    rf_audit("vpn-revoke", "revoked VPN peer %s", peer->name);
    if (options->json)
        rf_print_json(json_incref(result));
    else
        print_result(result);
    return *err ? -1 : missed ? RF_FAILED : RF_OK;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct rf_user_options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one peer");
    const int code = revoke_device(words[0], &options, &error);
    return code < 0 ? rf_say_error(error) : code;
}

const struct rf_subcommand rf_cmd_vpn_revoke = {
    .name = "vpn revoke",
    .usage = "[--directory GUEST] [--json] PEER",
    .summary = "lock out a lost device: its VPN key, and its user's password and sessions",
    .options = known,
    .help = "Resets the peer's `user` like 'user reset', and lists what is left to do by hand. This cannot be undone.\n"
            "Exit status 3: a guest or node was not reached.\n",
    .run = run,
};
