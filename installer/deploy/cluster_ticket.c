/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/cluster_ticket.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "image/medium/region.h"
#include "postinstall/cluster/ticket.h"

#include <string.h>

/* A damaged region matters only to a node that may need a ticket: others can get their profile from elsewhere. */
static int read_ticket(const rf_deploy *deploy, char **ret_text, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_REGION_FILE, deploy->medium);
    rf_autoregion struct rf_region region = {0};
    const bool clustered = deploy->profile->cluster.id;
    if (deploy->beside || !rf_exists(path))
        return 0;
    if (rf_region_read(path, &region, clustered ? err : NULL) < 0)
        return clustered ? -1 : 0;
    *ret_text = RF_STEAL(region.ticket);
    return 0;
}

int rf_deploy_ticket_check(const rf_deploy *deploy, rf_error **err)
{
    rf_autosecret char *text = NULL;
    rf_autoticket struct rf_ticket ticket = {0};
    if (read_ticket(deploy, &text, err) < 0)
        return -1;
    if (text && (rf_ticket_parse(text, &ticket, err) < 0 || rf_ticket_check_profile(&ticket, deploy->profile, err) < 0))
        return rf_wrap(err, "the installation medium's cluster ticket");
    return 0;
}

int rf_deploy_ticket_store(const rf_deploy *deploy, rf_error **err)
{
    rf_autosecret char *text = NULL;
    rf_autofree char *path = rf_deploy_state(deploy, &RF_CLUSTER_TICKET[strlen(RF_STATE_DIR)]);
    if (read_ticket(deploy, &text, err) < 0)
        return -1;
    return text ? rf_write_file(path, text, strlen(text), 0600, err) : 0;
}
