/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest watch-guests and watch-logins: what the node's timers run every few minutes. */
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/jobs/watch_guests.h"
#include "raid/disk/grub_mask.h"

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    if (rf_node_check(NULL) == 0) /* in case mdadm's monitor missed the end of a rebuild */
        rf_grub_masks_update("", NULL);
    return rf_watch_guests(&error) < 0 ? rf_say_error(error) : RF_OK;
}

static int run_logins(const struct rf_subcommand *self, int argc, char **argv)
{
    rf_error *error = NULL;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    return rf_watch_logins(&error) < 0 ? rf_say_error(error) : RF_OK;
}

const struct rf_subcommand rf_cmd_watch_guests = {
    .name = "watch-guests",
    .usage = "",
    .summary = "report guests that became unhealthy or recovered (run by a timer)",
    .hidden = true,
    .run = run,
};

const struct rf_subcommand rf_cmd_watch_logins = {
    .name = "watch-logins",
    .usage = "",
    .summary = "check that users can log in to the guests, for watch-guests to report (run by a timer)",
    .hidden = true,
    .run = run_logins,
};
