/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Health probes: each type one file and one row in probe.c. A probe asks once and says what it saw; whoever waits
 * (health.h) asks again.
 */
#pragma once

#include "postinstall/probe/agent.h"

enum rf_health {
    RF_HEALTH_WAITING, /* not yet; asking again may help */
    RF_HEALTH_OK,
    RF_HEALTH_BROKEN, /* it will not get better by waiting */
};

/* Which guests of a recipe with `join` have a probe. A worker's probe runs in its manager. */
enum rf_probe_role { RF_ROLE_ANY, RF_ROLE_MANAGER, RF_ROLE_WORKER };

struct rf_recipe_probe {
    char *name; /* "Kerberos": unique in the recipe */
    const struct rf_probe_ops *ops;
    json_t *argv;         /* array of strings (exec); else NULL */
    char *secret;         /* exec: this secret on standard input, as long as it is kept; or NULL */
    bool of_directory;    /* the secret is one of the guest's directory's; without a directory the probe is not asked */
    char *service, *zone; /* dns_srv: "_ldap._tcp", and the setting that holds the zone */
    char *path, *contains; /* http: what is asked for, what the answer holds */
    char *host;            /* http, exec: the setting that names the site */
    unsigned status;       /* http: 0: any of 200 to 399 */
    bool via_proxy;        /* http, exec: by the published name over HTTPS, as people do; else the guest's own port */
    unsigned port;
    unsigned seconds; /* one attempt */
    char *port_of;    /* tcp, http: the setting that holds the port; or NULL */
    char *path_of;    /* http: the setting that holds the path; or NULL */
    char *when, *is;  /* asked only where this setting has this value; or NULL: always */
    enum rf_probe_role role;
};

/* Among a member's kept secrets: the password of its own probe accounts, which then replaces `directory.probe`. */
#define RF_SECRET_PROBE "directory_probe"

/* What a probe may ask. */
struct rf_probe_context {
    rf_agent *agent;
    const char *name;                /* the guest's; for RF_ROLE_WORKER only */
    const char *address;             /* the guest's, reachable from the node */
    bool running;                    /* for the probe `running` only */
    const json_t *settings;          /* the guest's, with defaults */
    const json_t *secrets;           /* as long as they are kept; or NULL */
    const json_t *directory_secrets; /* the kept ones of the guest's directory; or NULL */
    const char *proxy;               /* where the node's reverse proxy listens, "127.0.0.1" */
    const char *ca_file;             /* the node's own CA, trusted beside the system's; or NULL */
};

struct rf_probe_ops {
    const char *name;

    /* The keys that a row of this type may have beyond name, type and seconds; NULL-terminated, or NULL for none. */
    const char *const *keys;

    /* The parameter that the recipe's row lacks, or NULL. */
    const char *(*missing)(const struct rf_recipe_probe *probe);

    /* Asks once, for up to probe->seconds. `ret_words` gets one line for people, always set; the caller frees it. It never
     * holds a secret. */
    enum rf_health (*ask)(const struct rf_recipe_probe *probe, const struct rf_probe_context *context,
                          char **ret_words);
};

extern const struct rf_probe_ops rf_probe_agent, rf_probe_cloud_init, rf_probe_exec, rf_probe_dns_srv, rf_probe_http,
    rf_probe_ldaps, rf_probe_rdp, rf_probe_running, rf_probe_tcp;

/* NULL for an unknown name. */
const struct rf_probe_ops *rf_probe_ops(const char *name);

/* "agent, cloud_init, …"; the caller frees it. */
char *rf_probe_names(void);

/* "ok", "waiting", "broken". */
const char *rf_health_name(enum rf_health health);

/* For the probes: takes an error over as the words, in valid UTF-8, and says waiting. */
enum rf_health rf_probe_error(rf_error *error, char **ret_words);

/* The last line of a text that holds anything, without control characters, in valid UTF-8 ("?" for what is none) and at most 200 bytes, its end. The
 * caller frees it. */
char *rf_probe_last_line(const char *text);

/* The same with another limit. */
char *rf_probe_last_line_within(const char *text, int bytes);

/* For rows without parameters. */
const char *rf_probe_nothing_missing(const struct rf_recipe_probe *probe);
