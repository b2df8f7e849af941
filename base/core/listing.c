/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/listing.h"

#include "base/core/memory.h"

#include <string.h>

struct rf_listing rf_list_directory(const char *path)
{
    return (struct rf_listing){.directory = path, .entries = opendir(path)};
}

struct rf_listing rf_list_matches(const char *pattern)
{
    struct rf_listing listing = {0};
    glob(pattern, 0, NULL, &listing.matches);
    return listing;
}

static char *next_path(struct rf_listing *listing)
{
    for (const struct dirent *entry; listing->entries && (entry = readdir(listing->entries));)
        if (!rf_same(entry->d_name, ".") && !rf_same(entry->d_name, ".."))
            return rf_format("%s/%s", listing->directory, entry->d_name);
    return listing->next < listing->matches.gl_pathc ? rf_strdup(listing->matches.gl_pathv[listing->next++]) : NULL;
}

bool rf_listing_next(struct rf_listing *listing)
{
    free(listing->path);
    listing->path = next_path(listing);
    listing->name = listing->path ? basename(listing->path) : NULL;
    return listing->path != NULL;
}

void rf_listing_clear(struct rf_listing *listing)
{
    free(listing->path);
    rf_guard_dir(&listing->entries);
    globfree(&listing->matches);
}
