/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest state export: the node's identity, encrypted to the admins' SSH keys, to be kept elsewhere. */
#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/run/audit.h"
#include "installer/status/go_live.h"
#include "installer/system/identity.h"
#include "postinstall/backup/keys.h"
#include "postinstall/secrets/handover.h"

#include <string.h>

static int seal(rf_runner *runner, const struct rf_on_node *node, char **ret_armored, rf_error **err)
{
    rf_autosecret char *text = NULL;
    if ((node->profile->backup.repository && rf_backup_keys_ensure(runner, node->model, err) < 0) ||
        rf_identity_read(RF_STATE_DIR, node->profile, &text, err) < 0)
        return -1;
    rf_autofree char *recipients = rf_profile_recipients(node->profile, NULL);
    return rf_handover_encrypt(runner, node->model, recipients, text, ret_armored, err);
}

static int export(struct rf_call *call, rf_error **err)
{
    const char *file = call->words[0];
    rf_autofree char *armored = NULL;
    if (seal(rf_call_runner(call), &call->node, &armored, err) < 0 ||
        (file && rf_write_file(file, armored, strlen(armored), 0600, err) < 0))
        return -1;
    rf_audit("state-export", "exported the node's identity");
    if (!file && (fputs(armored, stdout) < 0 || fflush(stdout) != 0))
        return rf_fail(err, RF_FAILED, "cannot write all output to standard output");
    rf_go_live_done(RF_GO_LIVE_EXPORT);
    if (call->node.profile->backup.repository) {
        fputs("richtfest: exported the node's identity and the keys of its backup repository, encrypted to the admins' "
              "SSH keys. Store the export off this node\n",
              stderr);
        return rf_backup_key_mark_exported(call->node.model, err);
    }
    fputs("richtfest: exported host keys, machine-id, certificate authority, VPN keys and profile, encrypted to the "
          "admins' SSH keys. Store the export off this node. Guests are not included; use 'richtfest guest export'\n",
          stderr);
    return 0;
}

const struct rf_subcommand rf_cmd_state_export = {
    RF_COMMAND("state export", "[FILE]", export),
    .summary = "back up the node's identity, encrypted to the admins' SSH keys",
    .help =
        "If the node loses all its disks, this backup gives its replacement the same host keys, certificate authority\n"
        "and VPN keys (profile: node.restore; " RF_DOCS "/how-to/replace-hardware.md). Export again whenever VPN peers "
        "change:\n"
        "    ssh NODE sudo richtfest state export >node.state.age\n"
        "The backup contains no guests. With `backup` in the profile, it contains the keys of their repository.\n"
        "Every export is logged. With `access.passwordless_export: false`, sudo asks for the password.\n",
    .words = {0, 1, "expected at most one file (default: standard output)"},
    .access = RF_ACCESS_OPEN,
    .effects = RF_REVEALS_SECRETS | RF_USES_FILES,
};
