/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A recipe: one folder of data per kind of guest, no C.
 *
 *   recipe.yaml      what this file reads; every key is explained in docs/reference/recipe.md
 *   user-data.j2     optional: replaces the default cloud-init user data (user_data.h)
 *   files/           a tree that the image builder copies into the guest's image, modes included
 */
#pragma once

#include "base/core/problem.h"
#include "postinstall/catalog/setting.h"
#include "postinstall/probe/probe.h"
#include "profiles/schema/profile.h"

#define RF_RECIPE_MAX (64U << 10) /* bytes of recipe.yaml and of user-data.j2, each */

struct rf_probe_ops; /* postinstall/probe/probe.h */

struct rf_recipe_size {
    unsigned cores;
    uint64_t memory, disk; /* bytes */
};

struct rf_recipe_secret {
    char *name;  /* key in the seed's meta-data and in the hand-over */
    char *title; /* what the admins read beside it */
    unsigned length;
    char *at_least; /* the setting (of type integer) that may ask for more characters; or NULL */
    bool keep;      /* stays on the node for the standing probes, and is never handed over */
    char *each;     /* one for each account or variable of this setting, its key "NAME.ACCOUNT"; or NULL */
};

/* Who reaches a port from beyond the guest's own node. */
enum rf_recipe_to {
    RF_TO_MEMBERS = 1, /* the members of this guest's domain */
    RF_TO_GUESTS = 2,  /* every guest of the node */
    RF_TO_VPN = 4,     /* the peers of access.vpn */
    RF_TO_PEERS = 8,   /* a manager and the workers that join it */
};

struct rf_recipe_port {
    char *protocol;      /* "tcp" or "udp" */
    unsigned port, last; /* an inclusive range; equal for a single port */
    char *title;
    unsigned to; /* enum rf_recipe_to; a guest with `reach` reaches all ports anyway */
};

/* Parses "443" or "50000-50127". False unless 1 <= first <= last <= 65535. */
bool rf_port_range_parse(const char *text, unsigned *ret_first, unsigned *ret_last);

/* The settings that say which image the node fetches; all NULL where the image comes with the ISO. */
struct rf_recipe_fetch {
    char *url, *sha256, *format;
    bool installer; /* an ISO that installs the guest onto a blank disk; `format` is NULL */
    bool manual;    /* nothing is downloaded: an administrator imports the disks or inserts an ISO */
};

/* The settings that choose the machine instead of the recipe; or NULL. */
struct rf_recipe_machine {
    char *firmware, *tpm, *drivers, *clock, *hyperv, *uuid, *nic_name;
};

/* How the node's reverse proxy shows the guest to the world. */
struct rf_recipe_publish {
    char *host;    /* the setting that names it; NULL: not published */
    unsigned port; /* of the guest, plain HTTP */
    char *title;
    uint64_t body;  /* bytes that one request may bring */
    char *warning;  /* printed by `richtfest check` for a published guest; or NULL */
    char *fixed_in; /* the version of the first artefact from which `warning` no longer applies; or NULL */
    char *dav;      /* the path of its CalDAV and CardDAV service; or NULL */
    char *body_of;  /* the setting that replaces `body`, in MiB; or NULL */
    char *port_of;  /* the setting that replaces `port`; or NULL */
};

/* What a backup takes and what it must hold still for that; arrays of strings. */
struct rf_recipe_backup {
    json_t *paths, *quiesce, *thaw;
};

enum rf_recipe_directory { RF_DIRECTORY_NONE, RF_DIRECTORY_OPTIONAL, RF_DIRECTORY_REQUIRED };

typedef struct rf_recipe {
    char *name;      /* the folder's */
    char *directory; /* the folder's path */
    char *title;
    char *image;         /* file below RF_BASE_IMAGES; NULL: fetched */
    bool image_optional; /* the default ISO lacks it */
    struct rf_recipe_fetch fetch;
    struct rf_recipe_machine machine;
    /* Arrays of strings: the image's units to enable, its build command, and the required and optional artefacts. */
    json_t *image_enable, *image_build, *artefacts, *more_artefacts;
    bool uefi, tpm;           /* the machine that the image wants */
    bool plain;               /* devices that every system has drivers for, instead of virtio */
    bool scsi;                /* virtio, with the disks on a SCSI controller */
    char *smbios_uuid;        /* NULL: the domain's */
    char *nic_name;           /* what Linux is to call the NIC that has the guest's `mac`; or NULL */
    bool local_clock, hyperv; /* as Windows expects them */
    struct rf_recipe_size defaults, minimums;
    struct rf_recipe_setting *settings;
    size_t settings_count;
    struct rf_recipe_secret *secrets;
    size_t secrets_count;
    struct rf_recipe_port *ports;
    size_t ports_count;
    struct rf_recipe_publish publish;
    enum rf_recipe_directory wants_directory;
    bool serves_directory; /* it holds the accounts, and enrols members (/usr/lib/richtfest/enrol) */
    bool serves_drives;    /* a file server, with the settings `shares` and `home` */
    bool serves_passwords; /* its public page lets users change their password */
    bool drives;           /* it gets the list of its domain's network drives */
    char *zone;            /* the setting whose value is the DNS zone that this guest serves; or NULL */
    json_t *configure; /* array of strings: run with the guest's description when its settings changed; may be empty */
    json_t *after_restore; /* the same, run after a restore or rollback */
    json_t *account;       /* the same: postinstall/guest/account_hook.h */
    json_t *join;          /* the same: postinstall/guest/join.h; only such a recipe takes `joins` */
    json_t *mail;          /* the same: sends a test message; such a recipe gets the profile's `mail` */
    json_t *import;        /* the same: postinstall/office/drive_import.h */
    bool early_start;      /* its first boot waits for its enrolment, and so may begin beside its domain controller's */
    bool own_probe_account; /* a member logs in with a probe account of its own; a domain controller creates those */
    struct rf_recipe_backup backup;
    unsigned health_seconds; /* how long a guest may take until one probe says ok, and then the next */
    struct rf_recipe_probe *probes;
    size_t probes_count;
} rf_recipe;

/* Whether the recipe opens `port`, over either protocol, to VPN peers. */
bool rf_recipe_opens_to_vpn(const rf_recipe *recipe, unsigned port);

/* The directory to use: RICHTFEST_RECIPES from the environment, else RF_RECIPES_DIR. Borrowed. */
const char *rf_recipes_dir(void);

/* Reads recipes_dir/name/recipe.yaml. NULL and problems (with FILE:LINE:COLUMN) where it is wrong or can't be read. */
rf_recipe *rf_recipe_load(const char *recipes_dir, const char *name, rf_problems *problems);

/* The same for a folder anywhere. */
rf_recipe *rf_recipe_load_folder(const char *folder, const char *name, rf_problems *problems);

/* The same from a text; no file is opened. `file` names it in messages, `directory` is kept. */
rf_recipe *rf_recipe_parse(const char *file, const char *directory, const char *name, const char *text, size_t size,
                           rf_problems *problems);

void rf_recipe_free(rf_recipe *recipe);
RF_GUARD(rf_recipe, rf_recipe_free);
#define rf_autorecipe RF_CLEANUP(rf_guard_rf_recipe)

/* The recipe's row of that name, or NULL. Borrowed. */
const struct rf_recipe_setting *rf_recipe_setting_named(const rf_recipe *recipe, const char *name);
const struct rf_recipe_secret *rf_recipe_secret_named(const rf_recipe *recipe, const char *name);

/* Lets a guest's settings (with defaults) choose: the machine, the probes that are asked, their ports, how long passwords must be. The recipe is that guest's own from
 * then on. */
void rf_recipe_choose(rf_recipe *recipe, const json_t *settings);

/* Leaves out the probes that ask with a secret of the directory: for a guest that has none. */
void rf_recipe_without_directory(rf_recipe *recipe);

/* Removes the probes of the other role, manager or worker. */
void rf_recipe_choose_role(rf_recipe *recipe, enum rf_probe_role role);

/* The names of all recipes in the directory, sorted; a JSON array of strings. Empty where there is none. */
json_t *rf_recipe_names(const char *recipes_dir);

/* Checks a folder as a whole, for whoever writes one: recipe.yaml, the template, the programs and units that it names. Every problem is
 * added (with the recipe too, then). Reads files, nothing else. NULL where recipe.yaml itself is wrong. */
rf_recipe *rf_recipe_check_folder(const char *folder, rf_problems *problems);

/* The guest's settings in their canonical spelling, with the recipe's defaults filled in. The caller owns the object. Only for a guest that rf_guests_check
 * has passed. */
json_t *rf_recipe_settings(const rf_recipe *recipe, const struct rf_guest *guest);

/* Checks every guest of the profile against its recipe: unknown recipe, unknown, missing and ill-typed settings, too few
 * cores, too little memory or disk, a directory that is none, more guests than the subnet has room for. Every problem is added with the
 * profile's positions. Reads the recipes' files, nothing else. */
void rf_guests_check(const rf_profile *profile, const char *recipes_dir, rf_problems *problems);

/* The same, which also adds the deprecated values among the settings (rf_profile.deprecated) to `deprecated`. */
void rf_guests_review(const rf_profile *profile, const char *recipes_dir, rf_problems *problems,
                      rf_problems *deprecated);

/* rf_profile_json_schema with the names and settings of the recipes in the directory. The caller owns it. */
json_t *rf_recipes_json_schema(const char *recipes_dir, rf_problems *problems);
