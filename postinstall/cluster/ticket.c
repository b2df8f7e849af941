/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/ticket.h"

#include "base/core/base64.h"
#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/keys.h"

#include <ctype.h>
#include <string.h>

#define PREFIX "RICHTFEST-TICKET-"
#define BLANKS " \t\r\n"

enum { CHECKSUM_DIGITS = 8, DAY = 86400 };

void rf_ticket_clear(struct rf_ticket *ticket)
{
    if (ticket->storage && ticket->seed)
        explicit_bzero((char *)ticket->seed, strlen(ticket->seed));
    json_decref(ticket->storage);
    *ticket = (struct rf_ticket){0};
}

char *rf_ticket_text(const struct rf_ticket *ticket)
{
    char checksum[RF_SHA256_HEX];
    rf_autojson json_t *json =
        json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:I}", "cluster", ticket->cluster, "node", ticket->node, "leader",
                  ticket->leader, "endpoint", ticket->endpoint, "host_key", ticket->host_key, "seed", ticket->seed,
                  "expires", (json_int_t)ticket->expires);
    rf_autosecret char *plain = json_dumps(json, JSON_COMPACT);
    rf_autosecret char *body = rf_base64_encode(plain, strlen(plain));
    rf_sha256(body, strlen(body), checksum);
    return rf_format(PREFIX "%d.%s.%.*s", RF_CLUSTER_FORMAT, body, CHECKSUM_DIGITS, checksum);
}

/* These become arguments and options of ssh. */
static bool is_name(const char *text)
{
    for (const char *c = text; c && *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("-._:", *c))
            return false;
    return text && *text && *text != '-';
}

static bool decode(const char *body, struct rf_ticket *ticket)
{
    size_t size = 0;
    json_int_t expires = 0;
    rf_autosecret char *plain = rf_base64_decode(body, &size);
    ticket->storage = plain ? json_loadb(plain, size, JSON_REJECT_DUPLICATES, NULL) : NULL;
    if (json_unpack(ticket->storage, "{s:s,s:s,s:s,s:s,s:s,s:s,s:I}", "cluster", &ticket->cluster, "node",
                    &ticket->node, "leader", &ticket->leader, "endpoint", &ticket->endpoint, "host_key",
                    &ticket->host_key, "seed", &ticket->seed, "expires", &expires) < 0)
        return false;
    ticket->expires = (time_t)expires;
    rf_autofree char *key = rf_key_public(ticket->seed);
    return key && rf_key_is_ssh(ticket->host_key) && is_name(ticket->cluster) && is_name(ticket->node) &&
           is_name(ticket->leader) && is_name(ticket->endpoint);
}

static bool checksum_matches(const char *body, const char *checksum)
{
    char expected[RF_SHA256_HEX];
    if (!body || !checksum)
        return false;
    rf_sha256(body, strlen(body), expected);
    return strncmp(checksum, expected, CHECKSUM_DIGITS) == 0 &&
           !checksum[CHECKSUM_DIGITS + strspn(checksum + CHECKSUM_DIGITS, BLANKS)];
}

int rf_ticket_parse(const char *text, struct rf_ticket *ret_ticket, rf_error **err)
{
    rf_autosecret char *copy = rf_strdup(text + strspn(text, BLANKS));
    rf_autoticket struct rf_ticket ticket = {0};
    if (!rf_starts_with(copy, PREFIX))
        return rf_fail(err, RF_USAGE, "this is not a ticket; create one with `richtfest cluster ticket NODE`");
    rf_autosecret char *fields = rf_strdup(copy + strlen(PREFIX));
    char *checksum = fields;
    const long format = strtol(strsep(&checksum, "."), NULL, 10);
    const char *body = strsep(&checksum, ".");
    if (format > RF_CLUSTER_FORMAT)
        return rf_fail(err, RF_USAGE,
                       "version mismatch: the ticket is too new for Richtfest " RF_VERSION
                       "; use the version that the cluster runs");
    if (format != RF_CLUSTER_FORMAT || !checksum_matches(body, checksum) || !decode(body, &ticket))
        return rf_fail(err, RF_USAGE, "the ticket is incomplete or was altered; copy it again as a single line");
    *ret_ticket = ticket;
    ticket = (struct rf_ticket){0};
    return 0;
}

int rf_ticket_read(const char *path, struct rf_ticket *ret_ticket, rf_error **err)
{
    rf_autosecret char *text = NULL;
    rf_autoerror rf_error *error = NULL;
    if (rf_starts_with(path, PREFIX))
        return rf_fail(err, RF_USAGE, "expected the name of a file that holds the ticket, or - for standard input");
    if (rf_read_file(strcmp(path, "-") == 0 ? "/dev/stdin" : path, RF_TICKET_MAX, &text, NULL, &error) < 0)
        return rf_fail_from(err, RF_USAGE, error, "cannot read the ticket");
    return rf_ticket_parse(text, ret_ticket, err) < 0 ? rf_wrap(err, "%s", path) : 0;
}

int rf_ticket_check_profile(const struct rf_ticket *ticket, const rf_profile *profile, rf_error **err)
{
    if (strcmp(ticket->node, profile->node.id) != 0)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the ticket is for node %s, but node.id is %s; run `richtfest cluster ticket %s` on a member",
                       ticket->node, profile->node.id, profile->node.id);
    if (!profile->cluster.id || strcmp(ticket->cluster, profile->cluster.id) != 0)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the ticket is for cluster %s, but cluster.id is %s; copy the `cluster` section from a member",
                       ticket->cluster, profile->cluster.id ? profile->cluster.id : "not set");
    return 0;
}

int rf_ticket_check_expiry(const struct rf_ticket *ticket, rf_error **err)
{
    if (time(NULL) < ticket->expires)
        return 0;
    rf_autofree char *date = rf_date_text(ticket->expires);
    return rf_fail(err, RF_USAGE, "the ticket expired on %s; create another with `richtfest cluster ticket %s`", date,
                   ticket->node);
}

int rf_ticket_for_medium(const char *path, const rf_profile *profile, char **ret_text, rf_error **err)
{
    rf_autoticket struct rf_ticket ticket = {0};
    if (rf_ticket_read(path, &ticket, err) < 0 || rf_ticket_check_expiry(&ticket, err) < 0 ||
        (profile && rf_ticket_check_profile(&ticket, profile, err) < 0))
        return -1;
    *ret_text = rf_ticket_text(&ticket);
    return 0;
}

int rf_ticket_lifetime(const char *text, unsigned *ret_seconds, rf_error **err)
{
    static const char units[] = "smhd";
    static const unsigned factors[] = {1, 60, 3600, DAY};
    char *end;
    const unsigned long number = strtoul(text, &end, 10);
    const char *unit = isdigit((unsigned char)*text) && *end && !end[1] ? strchr(units, *end) : NULL;
    if (!unit || !number || number > RF_TICKET_DAYS_MAX * DAY / factors[unit - units])
        return rf_fail(err, RF_USAGE, "expected a duration such as 30m, 24h or 7d, at most %dd", RF_TICKET_DAYS_MAX);
    *ret_seconds = (unsigned)number * factors[unit - units];
    return 0;
}
