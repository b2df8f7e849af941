/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The rows of status.h for people. The caller frees the results. */
#pragma once

#include "installer/document/html.h"

/* A table with a line for each node, and the totals. */
char *rf_fleet_text(const json_t *rows);

struct rf_fleet_page {
    enum rf_language language;
    bool report;       /* with a section for each node */
    const char *month; /* of the rows' "month"; or NULL */
};

/* One page without scripts or external resources. */
char *rf_fleet_html(const json_t *rows, const struct rf_fleet_page *page);
