/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Everything that can be wrong with a node. A row added here reaches `status`, alerts, metrics and the web page. */
#pragma once

#include "base/core/json.h"

/* What a check has found in one item. */
struct rf_finding {
    char *message;  /* NULL: nothing. No figure in it changes by itself, because a changed message is sent again. */
    bool fails;     /* preset from the check */
    unsigned delay; /* seconds that it must last to become an alert */
};

struct rf_check {
    const char *key;     /* '*' stands for the item's subject */
    const char *source;  /* a dotted path in the report: to the item, or to a list of items if there is a `subject` */
    const char *subject; /* the item's member that names it; an object's members are {subject: KEY, "value"} */
    void (*find)(const json_t *item, const json_t *report, struct rf_finding *finding); /* pure */
    const char *list;    /* instead of `find`: the item's path to a subsystem's own [{"key", "message", "fails"}] */
    bool fails;          /* `status` exits with 3 */
    const char *summary; /* its name in the status's "unhealthy" then; may have a '*' */
    bool event;          /* `monitor` sends it to report.url; the others get there from the command that detects them */
    bool needs_records;  /* cannot be judged while the guests' records are unreadable, as on a locked node */
};

/* In the order of "unhealthy". Ends with a NULL key. */
extern const struct rf_check rf_checks[];
