/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Builds the ISO. */
#pragma once

#include "base/run/step.h"

/* Strings are borrowed; NULL (and false) is the default that stands behind each. */
struct rf_image_options {
    const char *output; /* the ISO: "richtfest.iso"; OUTPUT.sha256 and OUTPUT.json are written beside it */
    /* What is built once and used again: "build/cache" in the checkout, as `make iso` has it. A directory of its own: old pieces in it are removed. */
    const char *cache;
    const char *suite;       /* "trixie", the only one so far: another one is RF_USAGE */
    const char *mirror;      /* the archive: what the machine's apt uses */
    const char *keyring;     /* "/usr/share/keyrings/debian-archive-keyring.gpg" */
    const char *source;      /* the source tree: the installed one, or the checkout that the program stands in */
    const char *recipes;     /* "postinstall/recipes" in that checkout */
    const char *data;        /* "image/data" in that checkout */
    const char *recipe;      /* only these recipes' images: "nextcloud,tryton"; NULL: all */
    const char *guests_only; /* no ISO: the guests' images (base and overlays) are put into this directory */
    const char *artefacts;   /* a folder with artefacts that were placed there by hand: "artefacts" beside the cache */
    const char *artefact_mirror; /* URL/FILE is tried before the publisher's place; NULL: none */
    bool pinned;                 /* use the manifest's pins, and none of the publisher's newer releases */
    bool refresh;        /* take the archive's packages of today, even where the cache has older ones that fit */
    bool no_refresh;     /* take the cache's packages, however old */
    const char *kill_at; /* as in rf_apply_options: for tests */

    const char *security_mirror; /* the security archive: beside `mirror`, else the machine's, else Debian's */
    bool no_security;            /* build without a security archive */
    const char *sign;            /* the SSH key that signs the manifest; NULL: none */
    bool no_firmware;            /* build from main alone: no device firmware, no CPU microcode */
    const char *with;            /* optional parts of the node: "ceph,zfs", one of them, or NULL */
};

/*
 * Builds the ISO. Looks first whether the machine can do it: root, tools (each missing one is named with the package that has
 * it), room on the disk, key of the suite, all said at once (RF_BAD_MACHINE, nothing written). Then a plan of steps, each cached
 * under a key that holds everything it depends on (image/cache/cache.h): only what changed is made again. Blocks for minutes.
 * Repeating it without a change does nothing; a kill leaves the old output or the new one, and rubbish in the cache that the
 * next run removes. An artefact (image/cache/artefact.h) that can't be had spoils nothing: its recipe's image is built without it, and a
 * `waiting` event at the end says so. SOURCE_DATE_EPOCH from the environment dates everything; without it the archive's own date does.
 * `summary` may be NULL.
 */
int rf_image_build(const struct rf_image_options *options, rf_runner *runner, rf_events *events,
                   struct rf_apply_summary *summary, rf_error **err);

/* The plan as rf_plan_text or rf_plan_json has it, without building anything. The caller frees it. Same checks, same errors. */
int rf_image_build_plan(const struct rf_image_options *options, rf_runner *runner, bool json, char **ret_text,
                        rf_error **err);
