/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest watch-guests and watch-logins: what the node's timers run every few minutes. */
#include "installer/cli/frame.h"
#include "installer/jobs/watch_guests.h"
#include "raid/disk/grub_mask.h"

static int run(rf_error **err)
{
    if (rf_node_check(NULL) == 0) /* in case mdadm's monitor missed the end of a rebuild */
        rf_grub_masks_update("", NULL);
    return rf_watch_guests(err);
}

const struct rf_subcommand rf_cmd_watch_guests = {
    RF_SERVICE("watch-guests", run),
    .summary = "report guests that became unhealthy or recovered (run by a timer)",
    .effects = RF_CHANGES_NODE | RF_CHANGES_GUEST | RF_SENDS_MESSAGES,
};

const struct rf_subcommand rf_cmd_watch_logins = {
    RF_SERVICE("watch-logins", rf_watch_logins),
    .summary = "check that users can log in to the guests, for watch-guests to report (run by a timer)",
    .effects = RF_CHANGES_NODE,
};
