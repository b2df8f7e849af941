/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest abandon, and the command of libvirt's hook. */
#include "base/core/file.h"
#include "installer/cli/frame.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/permit.h"
#include "postinstall/operations/abandon.h"
#include "postinstall/operations/empty_drives.h"
#include "postinstall/operations/foreign_start.h"
#include "postinstall/sharing/owner.h"

#include <string.h>
#include <unistd.h>

enum { DOMAIN_MAX = 16 << 20 };

static int abandon(struct rf_call *call, rf_error **err)
{
    rf_autofree char *message = rf_guest_abandon(call->node.model, call->words[0], err);
    if (!message)
        return -1;
    message[strlen(message) - 1] = '\0';
    rf_guest_result(call->node.profile, "abandon", call->words[0], message, call->json);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_guest_abandon = {
    RF_OPERATION("guest abandon", "GUEST [--json]", abandon),
    .summary = "give up an interrupted restore, import, rollback or upgrade",
    .help = "Until it is repeated or given up, such an operation excludes others on the guest; 'richtfest status' "
            "shows it.\n"
            "Deletes a restore's partial download, and changes no disk. Also clears the alert about a failed move.\n"
            "For a guest that has run on a deleted disk file, it accepts the loss, and backups resume.\n",
    RF_ONLY_JSON("print the result as a JSON event"),
    RF_ONE_GUEST,
    RF_CLAIM(RF_OP_ABANDON),
    .effects = RF_CHANGES_GUEST,
};

/* Without a usable profile the placement is unknown. The claims still hold. */
static int check_start(const rf_node_model *bare, const char *name, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    if (rf_start_permitted(name))
        return rf_owner_check(name, err);
    rf_on_node_open_partly(&node, NULL);
    return rf_foreign_start_check(node.model ?: bare, name, err);
}

static int prepare_start(struct rf_call *call, rf_error **err)
{
    const rf_node_model bare = {.root = (char *)""};
    rf_autofree char *domain = NULL;
    if (rf_read_fd(STDIN_FILENO, "the domain's XML", DOMAIN_MAX, &domain, NULL, err) < 0)
        return -1;
    if (!strstr(domain, RF_DOMAIN_NAMESPACE))
        return 0;
    return check_start(&bare, call->words[0], err) < 0 ? -1
                                                       : rf_empty_drives_create(&bare, call->words[0], domain, err);
}

const struct rf_subcommand rf_cmd_may_start = {
    RF_HIDDEN_COMMAND("may-start", "DOMAIN", prepare_start),
    .summary = "refuse the start of a guest that is claimed or placed elsewhere (run by libvirt's hook)",
    .words = {1, 1, "expected one domain"},
    .effects = RF_CHANGES_GUEST,
};
