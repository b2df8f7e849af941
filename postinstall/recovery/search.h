/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The one search for a guest's data. postinstall/recovery/rule.h judges its result. */
#pragma once

#include "postinstall/backup/context.h"
#include "postinstall/model/lineage.h"
#include "postinstall/recovery/candidate.h"

enum rf_search_places {
    RF_SEARCH_POOLS = 1,   /* of this node */
    RF_SEARCH_MEMBERS = 2, /* the copies, and the other members' pools */
    RF_SEARCH_BACKUPS = 4, /* both repositories */
    RF_SEARCH_CHECKED = 8, /* also reads the tables of all images, to tell which are damaged */
    RF_SEARCH_ALL = 15,
};

struct rf_search {
    unsigned places;
    const json_t *answers; /* of rf_cluster_sync, if that has just run: its silent members are not asked again */
    const char *at;        /* adds the backup that this selects (see rf_series_choose) as "selected" */
};

/*
 * Returns {"guest", "candidates": [newest first], "silent": [{"kind", "place", "reason"}]}, which the caller owns. A
 * place that does not answer is of the kind "pool", "node", "repository" or "offsite". One of the kind "backup" is a
 * newer backup that is known of, but cannot be listed. Only a bad `at` makes it fail.
 */
json_t *rf_data_search(struct rf_step_env *env, const struct rf_node_guest *guest, const struct rf_search *search,
                       rf_error **err);

/* That entry of "silent", or NULL; borrowed. A `place` of NULL matches all. */
const json_t *rf_data_silent(const json_t *found, const char *kind, const char *place);
