/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The rows of status.h for people. The caller frees the results. */
#pragma once

#include "installer/document/html.h"

/* A table with a line for each node, and the totals. */
char *rf_fleet_text(const json_t *rows);

struct rf_fleet_page {
    enum rf_language language;
    bool report;          /* with a section for each node */
    const char *month;    /* of the rows' "month"; or NULL */
    const char *customer; /* or NULL */
    const json_t *check;  /* of keys: {"keys", "exposed", "asked"} and perhaps "left_out"; or NULL */
};

/* Negative, zero or positive if the month ("2030-01") is over, is the current one, or has not begun. */
int rf_fleet_month_order(const char *month);

/* One page without scripts or external resources. */
char *rf_fleet_html(const json_t *rows, const struct rf_fleet_page *page);
