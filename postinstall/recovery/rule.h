/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The one rule about a guest's data: nothing older replaces something newer, and nothing that may be the newest is
 * deleted, unless the administrator chose that. `found` is the result of rf_data_search.
 */
#pragma once

#include "postinstall/recovery/search.h"

#define RF_DISCARD_NEWER "discard-newer" /* the flag by which the administrator chooses it */

/* The data that is about to become the guest's disks. */
struct rf_incoming {
    const char *what;          /* as in "backup 1a2b3c4d" */
    const char *lineage;       /* NULL if it has none yet */
    struct rf_version version; /* a time of 0 if it is unknown */
    enum { RF_INCOMING_BACKUP, RF_INCOMING_FILE, RF_INCOMING_COPY } kind;
    const char *file;    /* an import's boot disk */
    time_t file_time;    /* it has no later writes */
    const json_t *pools; /* in which a backup's disks were; may be NULL */
    bool only_copies;    /* compare it with nothing else */
};

/* A sentence about the first thing in `found` that has or may have writes that `incoming` lacks; NULL if there is none.
 * `intact` says that the guest has all its own disks, which are kept. The caller frees it. */
char *rf_data_objection(const json_t *found, const struct rf_node_guest *guest, const struct rf_incoming *incoming,
                        bool intact);

/* The same if the guest's former host has not yet put its disks aside, so that no search has found them. */
char *rf_data_unretired(const struct rf_node_guest *guest, const struct rf_incoming *incoming);

/* The newest usable candidate, apart from the present disks if `others`; NULL if there is none. One that lacks disks is
 * chosen only in place of the backup that completes it. Borrowed. */
const json_t *rf_data_propose(const json_t *found, const struct rf_node_guest *guest, bool others);

/* The backup that supplies what `candidate` lacks: disks, or the passwords and firmware state. Borrowed, or NULL. */
const json_t *rf_data_completion(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate);

/* The newest other data that has writes which `candidate` lacks, apart from the ids in the array `seen`, which may be
 * NULL. Borrowed, or NULL. */
const json_t *rf_data_newer(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate,
                            const json_t *seen);

/* Warnings against `candidate`, as an array of sentences that the caller owns. If the administrator has `seen` an
 * earlier search, only what is new. */
json_t *rf_data_doubts(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate,
                       const json_t *seen);

/* The same about the places that did not answer, and that may have newer data. */
json_t *rf_data_unknowns(const json_t *found, const struct rf_node_guest *guest, const json_t *candidate);

/* {PATH: GUEST} for the surviving images in this node's pools that may be a guest's newest data. The caller owns it. */
json_t *rf_data_irreplaceable(const rf_node_model *model);
