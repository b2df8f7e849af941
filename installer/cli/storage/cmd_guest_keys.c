/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest enroll-keys. */
#include "base/core/memory.h"
#include "installer/cli/node/guest_result.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/placement.h"

struct options {
    bool yes, json;
};

static const struct rf_option known[] = {
    RF_OPTION_FLAG(struct options, yes, "yes", "confirm that BitLocker is suspended or unused"),
    RF_OPTION_FLAG(struct options, json, "json", "print the result as a JSON event"),
    {0}};

static int admit(const struct rf_node_guest *guest, bool confirmed, rf_error **err)
{
    const char *name = guest->asked->name;
    struct rf_domain_status status;
    if (!guest->recipe->uefi || !guest->recipe->tpm)
        return rf_fail(err, RF_BAD_MACHINE, "%s has no Secure Boot, which comes with `tpm: true`", name);
    if (rf_guest_placement(guest) == RF_GUEST_HA)
        return rf_fail(err, RF_BAD_MACHINE, "the cluster keeps the UEFI variables of %s; apply `ha: false` first",
                       name);
    if (rf_guest_require_here(guest, err) < 0 || rf_domain_status(guest->node->libvirt, name, &status, err) < 0)
        return -1;
    if (!confirmed)
        return rf_fail(err, RF_USAGE,
                       "new certificates make BitLocker ask for its recovery key; in %s, run 'manage-bde -protectors "
                       "-disable C:', shut it down, and repeat this command with --yes",
                       name);
    if (status.active || rf_domain_suspended(guest->node->libvirt, name))
        return rf_fail(err, RF_BAD_MACHINE, "%s is not off; run 'richtfest guest shutdown %s' first", name, name);
    return 0;
}

static int enroll(const char *name, const struct options *options, rf_error **err)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autorunner rf_runner *runner = rf_runner_real();
    if (rf_on_node_claim(&node, name, RF_OP_START, err) < 0)
        return -1;
    const struct rf_node_guest *guest = rf_node_guest_named(node.model, name);
    if (!guest)
        return rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; 'richtfest guest list' lists the guests",
                       name);
    if (rf_guest_require_here(guest, NULL) == 0 && rf_uefi_has_keys(guest) == 1) {
        rf_guest_result(node.profile, "enroll-keys", name, "nothing to do: no certificate is missing", options->json);
        return 0;
    }
    if (admit(guest, options->yes, err) < 0 || rf_uefi_enroll_keys(runner, guest, err) < 0)
        return -1;
    rf_autofree char *message =
        rf_format("%s trusts Microsoft's certificates of 2023; start it with 'richtfest guest start %s'", name, name);
    rf_guest_result(node.profile, "enroll-keys", name, message, options->json);
    return 0;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count != 1)
        return count < 0 ? RF_USAGE : rf_say_usage(self, "expected one guest");
    return enroll(words[0], &options, &error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_guest_enroll_keys = {
    .name = "guest enroll-keys",
    .usage = "GUEST --yes [--json]",
    .summary = "add Microsoft's Secure Boot certificates of 2023 to a guest that is off",
    .options = known,
    .help = "New guests have them. Suspend BitLocker first, or it asks for its recovery key.\n"
            "Exit status 2: the guest is running, is highly available, or has no Secure Boot.\n",
    .run = run,
};
