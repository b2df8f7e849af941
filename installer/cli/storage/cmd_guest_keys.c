/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest enroll-keys. */
#include "base/core/memory.h"
#include "installer/cli/frame.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/uefi.h"
#include "postinstall/model/placement.h"

struct options {
    bool yes;
};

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

static int enroll(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const char *name = call->words[0];
    const struct rf_node_guest *guest = rf_find_guest(call->node.model, name, RF_HINT_LIST, err);
    if (!guest)
        return -1;
    if (rf_guest_require_here(guest, NULL) == 0 && rf_uefi_has_keys(guest) == 1) {
        rf_guest_result(call->node.profile, "enroll-keys", name, "nothing to do: no certificate is missing",
                        call->json);
        return 0;
    }
    if (admit(guest, options->yes, err) < 0 || rf_uefi_enroll_keys(rf_call_runner(call), guest, err) < 0)
        return -1;
    rf_autofree char *message =
        rf_format("%s trusts Microsoft's certificates of 2023; start it with 'richtfest guest start %s'", name, name);
    rf_guest_result(call->node.profile, "enroll-keys", name, message, call->json);
    return 0;
}

const struct rf_subcommand rf_cmd_guest_enroll_keys = {
    RF_OPERATION("guest enroll-keys", "GUEST --yes [--json]", enroll),
    .summary = "add Microsoft's Secure Boot certificates of 2023 to a guest that is off",
    .help = "New guests have them. Suspend BitLocker first, or it asks for its recovery key.\n"
            "Exit status 2: the guest is running, is highly available, or has no Secure Boot.\n",
    RF_OPTIONS(RF_FLAG(yes, "yes", "confirm that BitLocker is suspended or unused"),
               RF_OPTION_JSON("print the result as a JSON event")),
    RF_ONE_GUEST,
    RF_CLAIM(RF_OP_START),
    .effects = RF_CHANGES_GUEST,
};
