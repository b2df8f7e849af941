/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The entries of a directory, or the paths that match a pattern. A directory that cannot be read has none.
 *
 *     for (rf_autolisting entry = rf_list_directory(path); rf_listing_next(&entry);)
 */
#pragma once

#include "base/core/guard.h"

#include <glob.h>

struct rf_listing {
    const char *name; /* of the present entry, without its directory */
    char *path;       /* both are valid until the next entry */
    /* private */
    const char *directory;
    DIR *entries;
    glob_t matches;
    size_t next;
};

/* Without "." and "..", in no particular order. Borrows `path`. */
struct rf_listing rf_list_directory(const char *path);

/* Sorted, as glob(3) finds them. */
struct rf_listing rf_list_matches(const char *pattern);

/* Moves to the next entry; false after the last. */
bool rf_listing_next(struct rf_listing *listing);

void rf_listing_clear(struct rf_listing *listing);
#define rf_autolisting RF_CLEANUP(rf_listing_clear) struct rf_listing
