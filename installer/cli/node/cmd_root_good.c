/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root good: how a trial has ended, said by the node itself (richtfest-good.service). */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/cli/root_command.h"
#include "installer/engine/root_health.h"

#define SPOOL RF_STATE_DIR "/report-root.spool" /* the service's own run may be at work with the other one */

/* Reports where a person looks who was not there. A failed delivery waits in its spool for the next time. */
static void tell(struct rf_call *call, const struct rf_root_command *command, enum rf_settled settled, unsigned number)
{
    rf_autofree char *said = rf_format("boot environment %u is marked good", number);
    rf_autoerror rf_error *given_up = NULL;
    if (settled == RF_SETTLED_GIVEN_UP)
        rf_fail(&given_up, RF_FAILED,
                "boot environment %u did not boot or did not become healthy, and was marked failed; boot environment "
                "%u is running again. See the journal under /var/log of the failed one. If it has no entries for these "
                "boots, GRUB could not write to any ESP or could not load the kernel",
                number, command->roots->running);
    call->audience = RF_AUDIENCE_CONSOLES;
    rf_emit_message(rf_call_report(call, command->profile, SPOOL)->events, RF_STARTED,
                    "Richtfest %s: boot counting finished", RF_VERSION);
    rf_call_end(call, given_up, said);
    rf_call_deliver(call);
    printf("%s\n", given_up ? "boot counting ended with a fallback" : said);
}

static int settle(struct rf_call *call, rf_error **err)
{
    rf_autorootcommand struct rf_root_command command = {0};
    unsigned number = 0;
    if (rf_root_command_open(&command, "richtfest root good", err) < 0)
        return -1;
    if (rf_roots_on_trial(command.roots) &&
        rf_root_health(command.runner, "", command.profile->storage.encryption.unlock, err) < 0)
        return rf_wrap(err, "boot environment %u is not healthy yet", command.roots->running);
    const enum rf_settled settled = rf_root_settle(&command.env, RF_ROOTS_TOP, command.roots, command.cmdline,
                                                   command.profile->node.id, command.system_uuid, &number, err);
    if (settled == RF_SETTLED_ERROR || rf_write_file(RF_TRIAL_GOOD, "", 0, 0600, err) < 0)
        return -1;
    rf_lock_release(&command.lock); /* the report may take a minute */
    if (settled == RF_SETTLED_NOTHING)
        printf("boot counting is not active in this boot\n");
    else
        tell(call, &command, settled, number);
    return 0;
}

const struct rf_subcommand rf_cmd_root_good = {
    RF_COMMAND("root good", "", settle),
    .summary = "mark the running boot environment good if it is healthy (the node does this automatically)",
    .help = "Healthy means that SSH and libvirt respond, the arrays are active, the images volume is mounted and the "
            "node has\n"
            "an IP address. Encrypted disks may still be locked, unless the boot environment cannot use the TPM.\n"
            "During boot counting, the node reboots if it is not healthy 15 minutes after booting.\n"
            "Exit status 3: the boot environment is not healthy; the reason is printed.\n",
    .effects = RF_CHANGES_NODE,
};
