/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Where the profile comes from when nobody types: the kernel's command line, the medium's reserved region, or a labelled
 * volume. One row per kind in installer/live/source.c; the first that has something wins.
 */
#pragma once

#include "image/medium/region.h"
#include "installer/live/source_volume.h"
#include "installer/run/session.h"

struct rf_source {
    char *url;  /* to be fetched, or NULL */
    char *text; /* the profile itself, or NULL; not to be trusted before rf_source_verify */
    size_t size;
    char *name; /* as messages call it: the URL without secrets, or "profile on the medium" */
    char *id;   /* identity of the source (image/medium/region.h), for the boot of an ISO that is left attached */

    char *signature;         /* of `text`, or NULL */
    char *signer;            /* fingerprint of the key that rf_source_verify accepted, or NULL */
    struct rf_region region; /* the medium's: its signers and credentials apply to every source */
    bool wants_volume;       /* nothing else names a profile, so attaching or replacing a volume can help */
    struct rf_profile_volume volume;
};

/* 0 found; -1: none, or one that can't be read (RF_BAD_PROFILE, with what to do). `medium` is where the ISO is mounted.
 * `source` starts zeroed and must be cleared after a failure too. */
int rf_source_find(const char *medium, rf_runner *runner, struct rf_source *source, rf_error **err);

/* Checks the signature of `text` if the medium has allowed signers. RF_BAD_PROFILE with the reason if it is refused. */
int rf_source_verify(struct rf_source *source, rf_error **err);

/* Reports who signed the profile, or warns that it came unsigned by plain HTTP. */
void rf_source_announce(const struct rf_source *source, rf_events *events);

/* Fills `text` from `url` where it is not there yet. Blocks until the network is up, telling why it waits by RF_WAITING
 * events; sets the clock once (installer/live/clock.h) where it speaks against the server's certificate; fails only where waiting
 * can't help (RF_BAD_PROFILE: 404, too large, a certificate). */
int rf_source_fetch(struct rf_source *source, const char *medium, struct rf_session *session, rf_error **err);

/* Does the server give another profile by now than the one in `source`? One try, of which nobody is told: false where it does not answer, and
 * for a profile that no server has. Blocks for 30 seconds at most. */
bool rf_source_changed(const struct rf_source *source);

/* Gives an embedded profile its identity, once its node's id is known. */
void rf_source_identify(struct rf_source *source, const char *node_id);

void rf_source_clear(struct rf_source *source);
#define rf_autosource RF_CLEANUP(rf_source_clear)
