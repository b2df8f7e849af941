/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest root good: how a trial has ended, said by the node itself (richtfest-good.service). */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/root_command.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/root_health.h"
#include "installer/run/session.h"

#define SPOOL RF_STATE_DIR "/report-root.spool" /* the service's own run may be at work with the other one */

/* Where a person looks who was not there. A failed delivery waits in its spool for the next time. */
static void report(const rf_profile *profile, const char *said, rf_error *given_up)
{
    rf_autosession struct rf_session session;
    rf_session_open(&session, RF_AUDIENCE_CONSOLES, RF_STATE_EVENTS, profile->node.id);
    rf_session_report(&session, profile->node.id, profile->report.url, SPOOL);
    rf_emit_message(session.events, RF_STARTED, "Richtfest %s: boot counting finished", RF_VERSION);
    rf_session_end(&session, given_up, said);
}

static void tell(const struct rf_root_command *command, enum rf_settled settled, unsigned number)
{
    rf_autofree char *said = rf_format("boot environment %u is marked good", number);
    rf_autoerror rf_error *given_up = NULL;
    if (settled == RF_SETTLED_GIVEN_UP)
        rf_fail(&given_up, RF_FAILED,
                "boot environment %u did not boot or did not become healthy, and was marked failed; boot environment "
                "%u is running again. See the journal under /var/log of the failed one. If it has no entries for these "
                "boots, GRUB could not write to any ESP or could not load the kernel",
                number, command->roots->running);
    report(command->profile, said, given_up);
    printf("%s\n", given_up ? "boot counting ended with a fallback" : said);
}

static int settle(rf_error **err)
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
        tell(&command, settled, number);
    return 0;
}

static int good(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    return settle(&error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_root_good = {
    .name = "root good",
    .usage = "",
    .summary = "mark the running boot environment good if it is healthy (the node does this automatically)",
    .help = "Healthy means that SSH and libvirt respond, the arrays are active, the images volume is mounted and the "
            "node has\n"
            "an IP address. Encrypted disks may still be locked, unless the boot environment cannot use the TPM.\n"
            "During boot counting, the node reboots if it is not healthy 15 minutes after booting.\n"
            "Exit status 3: the boot environment is not healthy; the reason is printed.\n",
    .run = good,
};
