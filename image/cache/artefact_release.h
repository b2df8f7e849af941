/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replaces an artefact's pin, in memory, with a newer release that its publisher has signed (base/http/release_feed.h).
 * The cache remembers the release, so a build without network does not return to the pin. */
#pragma once

#include "base/http/release_feed.h"
#include "image/cache/artefact_store.h"

struct rf_followed {
    struct rf_artefact *artefact;
    const char *app; /* its id in the app store; NULL for the server */
    unsigned major;  /* of the server */
};

/* Uses the newest cached release for that major version that is newer than the pin and that `feed` confirms. */
void rf_artefact_use_cached(const struct rf_artefact_store *store, const rf_feed *feed,
                            const struct rf_followed *followed);

/* Downloads `release` into the cache and uses it. RF_BAD_MACHINE: the file does not match the signature, or contains
 * another version. The artefact is unchanged after a failure. */
int rf_artefact_use_release(struct rf_artefact_store *store, const struct rf_followed *followed, const json_t *release,
                            struct rf_step_env *env, rf_error **err);

/* If the artefact is a cached release that `feed` no longer confirms, removes it and fails with the reason. */
int rf_artefact_drop_refused(const struct rf_artefact_store *store, const rf_feed *feed,
                             const struct rf_followed *followed, rf_error **err);

/* If the artefact is a cached release whose file is damaged and cannot be downloaded again, removes it and fails. */
int rf_artefact_drop_damaged(struct rf_artefact_store *store, const struct rf_artefact *artefact,
                             struct rf_step_env *env, rf_error **err);
