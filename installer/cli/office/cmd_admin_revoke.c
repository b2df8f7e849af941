/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest admin revoke: replaces the secrets that a former admin could have exported. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "installer/cli/node/backup_command.h"
#include "installer/cli/office/user_command.h"
#include "installer/run/audit.h"
#include "installer/status/trusted_keys.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/rotation.h"
#include "postinstall/host/admins.h"
#include "postinstall/model/revocations.h"
#include "postinstall/network/vpn.h"

#include <string.h>

struct options {
    bool yes;
};

static int admit(const rf_node_model *model, const char *name, bool confirmed, rf_error **err)
{
    const rf_profile *profile = model->profile;
    const struct rf_sources *ssh = &profile->access.ssh.from;
    rf_autofree char *admins = NULL;
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        if (strcasecmp(profile->node.admins[i].name, name) == 0)
            return rf_fail(err, RF_BAD_PROFILE,
                           "%s would get the new passwords; remove this admin from `node.admins` and apply first",
                           name);
        rf_append(&admins, "%s%s", i ? ", " : "", profile->node.admins[i].name);
    }
    if (rf_private_there(model->root, err) < 0) /* a locked node would seem to have no backup password */
        return -1;
    if (!rf_backup_keys_writable(model) && profile->backup.repository && rf_backup_keys_separate(model, err) < 0)
        return -1;
    if (!rf_backup_keys_writable(model))
        return rf_fail(err, RF_BAD_MACHINE, "run this on the cluster's leader; see 'richtfest cluster status'");
    if (rf_sources_have(ssh, RF_SOURCE_VPN) && !rf_sources_have_address(ssh))
        return rf_fail(err, RF_BAD_PROFILE,
                       "new VPN keys would lock you out; add your address to `access.ssh.from` and apply first");
    rf_autojson json_t *former = rf_admins_former(model);
    if (!json_object_get(former, name)) /* no error, because a reinstalled node has no such account */
        fprintf(stderr, "richtfest: warning: this node knows no former admin %s; check the name\n", name);
    if (!confirmed)
        return rf_fail(err, RF_USAGE, "this disconnects every VPN device, and delivers new passwords to %s; add --yes",
                       admins);
    fprintf(stderr, "The new passwords go to: %s\n", admins);
    return 0;
}

static bool replaces_backup_password(const rf_node_model *model)
{
    rf_autofree char *password = rf_backup_keys_path(model, "password");
    return model->profile->backup.repository && !model->profile->backup.read_only && rf_exists(password);
}

static void add_backup_steps(json_t *steps, const rf_node_model *model)
{
    rf_autofree char *path = rf_backup_keys_path(model, RF_BACKUP_NEXT_SSH_KEY ".pub"), *key = rf_read_line(path);
    if (key)
        json_array_append_new(steps, json_sprintf("Replace the node's key in the SFTP account by: %s", key));
    else if (*model->profile->backup.repository != '/')
        json_array_append_new(steps, json_string("Change the credentials at the backup server."));
    json_array_append_new(steps, json_string("Run 'richtfest backup login' with any new credentials, which removes the "
                                             "old password, and export the state once more."));
    json_array_append_new(steps,
                          json_string("Look for unknown keys with 'richtfest backup restic -- key list'. A copied "
                                      "master key still decrypts this repository; only a new repository ends that."));
}

static void add_key_steps(json_t *steps, const rf_node_model *model)
{
    rf_autojson json_t *trusted = rf_trusted_keys(model), *keys = rf_keys_without_admin(trusted);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *entry = json_array_get(keys, i);
        json_array_append_new(steps, json_sprintf("Check the key %s in %s, which belongs to no current admin.",
                                                  rf_json_string(entry, "key"), rf_json_string(entry, "where")));
    }
}

static json_t *manual_steps(const rf_node_model *model)
{
    const rf_profile *profile = model->profile;
    const struct {
        bool applies;
        const char *text;
    } rest[] = {
        {rf_node_vpn(model), "Set up every VPN device again ('richtfest vpn show'), and remove the admin's own peers."},
        {profile->backup.read_only, "The backup password is unchanged, because of `backup.read_only`. Run this command "
                                    "on the node that writes to the repository."},
        {!profile->backup.repository && rf_backup_password_revoked(model),
         "The password of earlier backups is unchanged, because the profile has no `backup` section."},
        {profile->access.staff_count, "Give each staff account a new password with 'richtfest staff password'."},
        {profile->mail.user, "Change the mailbox's password, and run 'richtfest mail login'."},
        {profile->directories_count,
         "Change the node's password in each existing domain ('richtfest directory login')."},
        {profile->guests_count,
         "Disable the admin's domain account, and reset users who still have their first password."},
        {profile->guests_count,
         "Give the telephone system the CRM's new key. Change passwords in containers and imported guests."},
        {model->cluster, "If a member has a backup repository of its own, it needs 'richtfest admin revoke' too; "
                         "'richtfest fleet remove-admin' includes that."},
        {true, "Change the tokens of alerts, reports and the profile's URL, and the login at the hosting provider."},
        {true, "The node's CA, host and cluster keys, the disks' keys and the domain's Kerberos keys are unchanged. If "
               "you distrust the admin, see \"When an admin leaves\" in the manual."},
    };
    json_t *steps = json_pack("[s,s]",
                              "Run 'richtfest apply --node' to wait for the change, and read the new passwords with "
                              "'richtfest secrets show'.",
                              "Run 'richtfest state export', and replace every older export, also in ISOs.");
    add_key_steps(steps, model);
    if (replaces_backup_password(model))
        add_backup_steps(steps, model);
    for (size_t i = 0; i < RF_COUNT(rest); i++)
        if (rest[i].applies)
            json_array_append_new(steps, json_string(rest[i].text));
    return steps;
}

/* The repository goes first, so that the command can be repeated without new VPN keys if that is unreachable. */
static int rotate(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    if (admit(call->node.model, name, options->yes, err) < 0)
        return -1;
    const rf_node_model *model = call->node.model;
    if (rf_backup_revoke_passwords(model, err) < 0 ||
        (replaces_backup_password(model) && rf_backup_rotate(&command.backup, err) < 0))
        return rf_wrap(err, "cannot replace the backup password; VPN keys and guest passwords are unchanged");
    if (rf_rotation_record(model, err) < 0 || rf_vpn_revoke_generated(model, err) < 0)
        return -1;
    rf_audit("admin-revoke", "rotated the secrets known to %s", name);
    rf_autojson json_t *result = json_pack("{s:o}", "manual", manual_steps(model));
    if (!call->json) { /* first, because this terminal may depend on the VPN */
        puts("The generated passwords and keys are being replaced.");
        rf_user_print_steps(result);
    }
    const size_t missed = rf_user_enforce(call, result, NULL);
    if (call->json)
        rf_print_json(json_incref(result));
    if (rf_run_argv(rf_call_runner(call), RF_ARGV("systemctl", "start", "--no-block", "richtfest-apply.service"), err) <
        0)
        return -1;
    return missed ? RF_FAILED : rf_admin_mark_revoked(model, name, err);
}

const struct rf_subcommand rf_cmd_admin_revoke = {
    RF_COMMAND("admin revoke", "[--yes] [--json] ADMIN", rotate),
    .summary = "replace the backup password, VPN keys and guest passwords after an admin has left",
    .help = "Remove the admin from the profile first. Lists what is left to do by hand.\n"
            "Exit status 3: the backup repository or a node was not reached.\n",
    RF_OPTIONS(RF_FLAG(yes, "yes", "confirm that every VPN device needs a new configuration"),
               RF_OPTION_JSON("print the result as JSON")),
    .words = {1, 1, "expected the former admin's name"},
    .access = RF_ACCESS_PARTLY,
    .effects = RF_CHANGES_NODE | RF_CHANGES_GUEST | RF_CHANGES_USERS | RF_CHANGES_BACKUPS,
    .outlives_session = true,
};
