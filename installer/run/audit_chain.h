/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Verifies the audit log's hash chain line by line, without keeping the lines. */
#pragma once

#include "base/core/digest.h"
#include "base/core/json.h"

#define RF_AUDIT_ACKNOWLEDGED "gap-acknowledged" /* the action of an entry whose "gaps" lists the ids that it covers */
#define RF_AUDIT_LINK "{\"previous\":\"%s\",\"number\":%lld"
#define RF_AUDIT_ROTATE_BYTES (4 << 20)

/* What an entry starts with. */
struct rf_audit_link {
    char previous[RF_SHA256_HEX];
    json_int_t number;
};
extern const struct rf_audit_link rf_audit_first;

/* False if the line has none. */
bool rf_audit_link_of(const char *line, struct rf_audit_link *ret_link);

/* Whether the line continues the chain at *next, which moves past it. */
bool rf_audit_follow(const char *line, size_t length, struct rf_audit_link *next);

/* Starts as zeroes, except for `limit`. */
struct rf_audit_chain {
    size_t limit; /* how many of the last entries to keep */
    size_t bytes, lines;
    struct rf_audit_link start, next;
    json_t *gaps;         /* {ID: number of the entry after it}; a further change at the same place gives another id */
    json_t *acknowledged; /* {ID: true} */
    json_t *recent;
};

/* Takes the next line of rf_audit_read, without its newline. rf_audit_chain_end must follow the last. */
void rf_audit_chain_add(struct rf_audit_chain *chain, const char *line, size_t length);
void rf_audit_chain_end(struct rf_audit_chain *chain);

/* Both, for all lines. */
void rf_audit_chain_read(struct rf_audit_chain *chain, const char *lines);

/* The numbers after the gaps whose ids are no keys of `known` (optional), as "4, 22"; NULL if there is none. The
 * caller frees it. */
char *rf_audit_chain_gaps(const struct rf_audit_chain *chain, const json_t *known);

/* The last entries, each with its "hash" and, if it does not follow its predecessor, "gap": true. The caller owns the
 * array. */
json_t *rf_audit_chain_entries(const struct rf_audit_chain *chain);

void rf_audit_chain_clear(struct rf_audit_chain *chain);
#define rf_autochain RF_CLEANUP(rf_audit_chain_clear)
