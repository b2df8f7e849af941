/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest backup pull: the process of richtfest-restore.service. */
#include "base/core/digest.h"
#include "base/core/paths.h"
#include "installer/cli/node/backup_command.h"
#include "postinstall/restore/pull.h"

#include <string.h>

/* A restore lasts hours, in which guests may be added or the repository changed. */
static void follow_profile(struct rf_backup *backup, struct rf_on_node *node, char known[RF_SHA256_HEX])
{
    char digest[RF_SHA256_HEX];
    rf_autoonnode struct rf_on_node other = {0};
    if (rf_sha256_file(RF_STATE_PROFILE, digest, NULL, NULL, NULL) < 0 || strcmp(digest, known) == 0 ||
        rf_on_node_open_partly(&other, NULL) < 0)
        return;
    const struct rf_on_node former = *node;
    *node = other;
    other = former;
    backup->model = node->model;
    memcpy(known, digest, sizeof(digest));
}

static int run(struct rf_call *call, rf_error **err)
{
    (void)err;
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    rf_autoonnode struct rf_on_node current = {0};
    char digest[RF_SHA256_HEX] = "";
    call->audience = RF_AUDIENCE_JSON;
    rf_backup_command_report(&command);
    rf_autopull rf_pull *pull = rf_pull_new(&command.backup, &command.failures);
    while (pull && rf_pull_round(pull)) {
        sleep(1);
        follow_profile(&command.backup, &current, digest);
    }
    return rf_backup_command_end(&command, "no live restore is left");
}

const struct rf_subcommand rf_cmd_backup_pull = {
    RF_HIDDEN_COMMAND("backup pull", "", run),
    .summary = "serve and fill the disks of live restores (run by a service)",
    .access = RF_ACCESS_PARTLY,
    .effects = RF_CHANGES_GUEST,
};
