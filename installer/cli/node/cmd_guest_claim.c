/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest abandon, and the command of libvirt's hook. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/libvirt/domain_xml.h"
#include "postinstall/libvirt/permit.h"
#include "postinstall/operations/abandon.h"
#include "postinstall/operations/empty_drives.h"
#include "postinstall/operations/foreign_start.h"
#include "postinstall/sharing/owner.h"

#include <string.h>
#include <unistd.h>

enum { DOMAIN_MAX = 16 << 20 };

struct options {
    bool json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, json, "json", "print the result as a JSON event"),
    {0}};

static int abandon(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one guest");
    if (rf_on_node_claim(&node, words[0], RF_OP_ABANDON, &error) < 0)
        return rf_say_error(error);
    rf_autofree char *message = rf_guest_abandon(node.model, words[0], &error);
    if (!message)
        return rf_say_error(error);
    message[strlen(message) - 1] = '\0';
    rf_guest_result(node.profile, "abandon", words[0], message, options.json);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_guest_abandon = {
    .name = "guest abandon",
    .usage = "GUEST [--json]",
    .summary = "give up an interrupted restore, import, rollback or upgrade",
    .options = known,
    .help = "Until it is repeated or given up, such an operation excludes others on the guest; 'richtfest status' "
            "shows it.\n"
            "Deletes a restore's partial download, and changes no disk. Also clears the alert about a failed move.\n"
            "For a guest that has run on a deleted disk file, it accepts the loss, and backups resume.\n",
    .run = abandon,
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

static int prepare_start(const char *name, rf_error **err)
{
    const rf_node_model bare = {.root = (char *)""};
    rf_autofree char *domain = NULL;
    if (rf_read_fd(STDIN_FILENO, "the domain's XML", DOMAIN_MAX, &domain, NULL, err) < 0)
        return -1;
    if (!strstr(domain, RF_DOMAIN_NAMESPACE))
        return 0;
    return check_start(&bare, name, err) < 0 ? -1 : rf_empty_drives_create(&bare, name, domain, err);
}

static int may_start(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one domain");
    return prepare_start(words[0], &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_may_start = {
    .name = "may-start",
    .usage = "DOMAIN",
    .summary = "refuse the start of a guest that is claimed or placed elsewhere (run by libvirt's hook)",
    .hidden = true,
    .run = may_start,
};
