/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A join ticket: one line that lets one node join one cluster once. docs/reference/cluster.md has the format. */
#pragma once

#include "postinstall/model/cluster.h"

#include <time.h>

enum { RF_TICKET_MAX = 4096, RF_TICKET_DAYS_MAX = 30 };

struct rf_ticket {
    const char *cluster, *node;               /* who may join what */
    const char *leader, *endpoint, *host_key; /* whom to ask */
    const char *seed;                         /* of the temporary SSH key; the secret */
    time_t expires;
    json_t *storage; /* owns the strings of a parsed ticket */
};

void rf_ticket_clear(struct rf_ticket *ticket);
#define rf_autoticket RF_CLEANUP(rf_ticket_clear)

/* The line, without a newline. Free with rf_free_secret. Pure. */
char *rf_ticket_text(const struct rf_ticket *ticket);

/* Ignores surrounding white space. RF_USAGE for anything but an intact ticket; errors never quote the text. Pure. */
int rf_ticket_parse(const char *text, struct rf_ticket *ret_ticket, rf_error **err);

/* The same from a file; "-" is standard input. */
int rf_ticket_read(const char *path, struct rf_ticket *ret_ticket, rf_error **err);

/* RF_BAD_PROFILE unless the profile has the ticket's node.id and cluster.id. Pure. */
int rf_ticket_check_profile(const struct rf_ticket *ticket, const rf_profile *profile, rf_error **err);

/* RF_USAGE if the ticket has expired by this machine's clock. */
int rf_ticket_check_expiry(const struct rf_ticket *ticket, rf_error **err);

/* Reads a ticket for an installation and checks its expiry and, unless NULL, the profile. Free *ret_text with
 * rf_free_secret. */
int rf_ticket_for_medium(const char *path, const rf_profile *profile, char **ret_text, rf_error **err);

/* "90s", "30m", "24h" or "7d", up to RF_TICKET_DAYS_MAX days. Pure. */
int rf_ticket_lifetime(const char *text, unsigned *ret_seconds, rf_error **err);
