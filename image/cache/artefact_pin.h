/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Changes an artefact's pin in the manifest to another version. */
#pragma once

#include "base/core/digest.h"
#include "image/cache/artefact_store.h"

struct rf_pin {
    const char *version;
    const char *sha256; /* that the download must have; NULL: any */
};

/*
 * Downloads that version, from the entry's URLs with the version replaced, and rewrites the entry's version, URLs,
 * checksum and date. Its comments, which describe the old pin, are removed. The manifest is unchanged after a failure.
 * *ret_signed: an OpenPGP signature was verified.
 */
int rf_artefact_repin(struct rf_artefact_store *store, const struct rf_artefacts *manifest, const char *name,
                      const struct rf_pin *pin, struct rf_step_env *env, char ret_sha256[RF_SHA256_HEX],
                      bool *ret_signed, rf_error **err);
