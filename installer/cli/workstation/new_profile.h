/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The commented profile that `richtfest new` writes. */
#pragma once

#include "base/core/error.h"
#include "profiles/schema/profile.h"
#include "profiles/yaml/node.h"

/* A member that is NULL gets a valid placeholder, so that the answers can be validated one at a time. */
struct rf_new_answers {
    const char *hostname, *id, *timezone, *admin;
    const char *keys; /* SSH public keys, one a line */
    const char *level, *disks;
    const char *ip;     /* "dhcp" or ADDRESS/PREFIX,GATEWAY */
    const char *guests; /* "none", or [NAME=]RECIPE separated by commas or spaces */
    /* Each may be "none". */
    const char *dns, *alerts, *peers; /* separated like `guests` */
    const char *backup, *encryption;
    const char *lan, *mac, *lan_address; /* "yes" or "no"; the uplink's NIC; the first bridged guest */
    const char *smtp;                    /* [USER@]HOST:PORT */
};

/* The profile's text, which the caller validates and frees. Answers are quoted as YAML requires. RF_USAGE if `disks`,
 * `encryption`, `ip` or `smtp` is malformed, or a recipe needs a setting that cannot be derived. */
int rf_new_profile_text(const struct rf_new_answers *answers, char **ret_text, rf_error **err);

/* The recipes that `guests` may name, as indented lines with their titles, and then the others. The caller frees it. */
char *rf_new_recipes_text(void);

/* Whether `lan` says yes. */
bool rf_new_has_lan(const struct rf_new_answers *answers);

/* The IPv4 address that is `count` after the one that `text` begins with; NULL if there is none. The caller frees
 * it. */
char *rf_new_address_after(const char *text, unsigned count);

/* The entry that such a profile would have for a further guest of `profile`. `bridge` may be NULL. It is not
 * validated. The caller frees it. */
rf_node *rf_new_guest(const rf_profile *profile, const char *name, const char *recipe_name, const char *bridge);

/* Whether a guest of this recipe waits for an ISO or an import. */
bool rf_new_needs_system(const char *recipe_name);
