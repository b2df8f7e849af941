/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The state of the Debian archive that an image is built from. It is cached for a day, so that repeated builds reuse
 * their packages and later ones get the security updates.
 */
#pragma once

#include "base/run/command.h"
#include "image/cache/cache.h"

#include <time.h>

struct rf_archive {
    char *sources;         /* lines for sources.list: suite, SUITE-updates if reachable, SUITE-security if requested */
    char *state;           /* SHA-256 over what the archive's InRelease files said */
    time_t date;           /* the newest of their dates; 0: none was found */
    struct rf_piece piece; /* where it is kept */
};

void rf_archive_clear(struct rf_archive *archive);

struct rf_archive_options {
    const char *cache, *suite, *keyring;
    const char *mirror;   /* "https://…/debian" */
    const char *security; /* or NULL: there is none */
    bool refresh;         /* ignore the cache */
    bool no_refresh;      /* use it whatever its age */
};

/* From the cache, or from the mirror through apt's own transport (so proxies and credentials of the machine count). Fails
 * (RF_BAD_MACHINE) if the suite or the given security archive is unreachable. SUITE-updates is optional. */
int rf_archive_open(const struct rf_archive_options *options, rf_runner *runner, struct rf_archive *ret_archive,
                    rf_error **err);

/* The value of "Date:" in an InRelease file, as UTC seconds; 0 where there is none. Pure. */
time_t rf_archive_date(const char *release);
