/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The profile's settings for updates, monitoring and administrative access. */
#pragma once

#include <stddef.h>

#define RF_SOURCE_VPN "vpn"
#define RF_SOURCE_LOCALHOST "localhost"
#define RF_ALERT_EMAIL "email" /* the name of the e-mail channel; no webhook may have it */

/* Who may connect: addresses, networks, RF_SOURCE_VPN or RF_SOURCE_LOCALHOST. */
struct rf_sources {
    char **items;
    size_t count;
};

struct rf_admin_port {
    struct rf_sources from; /* empty: everyone */
    unsigned rate_limit;    /* new connections per minute and address; 0: no limit */
};

struct rf_updates {
    bool automatic;
    char *at;       /* "04:30" */
    char *window;   /* see rf_window_parse; NULL: the node never reboots automatically */
    char **signers; /* SSH keys, one of which must have signed an ISO; none: any ISO */
    size_t signers_count;
};

enum rf_webhook_format { RF_WEBHOOK_SLACK, RF_WEBHOOK_DISCORD, RF_WEBHOOK_TEAMS, RF_WEBHOOK_TEXT };

struct rf_webhook {
    char *name;
    enum rf_webhook_format format;
};

struct rf_email {
    char *server; /* NULL: no e-mail */
    char *from, *user;
    char **to;
    size_t to_count;
    bool tls;
};

/* The parts of a valid `server`. Without a port, it is 25, or 465 for implicit TLS. */
struct rf_smtp_address {
    char host[272]; /* an IPv6 address keeps its brackets */
    unsigned port;
    bool implicit_tls;
};
struct rf_smtp_address rf_smtp_address(const char *server);

struct rf_monitoring {
    struct rf_sources metrics_from; /* empty: no exporter */
    struct rf_email email;
    struct rf_webhook *webhooks;
    size_t webhooks_count;
    char *heartbeat; /* a URL that may hold a token; or NULL */
};

/* Whether the list has this word, and whether it has any address or network. */
bool rf_sources_have(const struct rf_sources *sources, const char *word);
bool rf_sources_have_address(const struct rf_sources *sources);

struct rf_window {
    unsigned days;    /* on which it opens: bit 0 is Sunday, as in struct tm */
    unsigned start;   /* minutes after midnight */
    unsigned minutes; /* its length; it may reach into the next day */
};

/* Parses "[DAY,DAY ]HH:MM-HH:MM". False for anything else, and for NULL. */
bool rf_window_parse(const char *text, struct rf_window *ret);

/* The minutes after midnight of a text that starts with "HH:MM", or -1. */
int rf_minute_of_day(const char *text);
