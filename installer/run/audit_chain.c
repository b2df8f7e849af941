/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/run/audit_chain.h"

#include "base/core/memory.h"

#include <string.h>

enum { ID_DIGITS = 24, GAPS_SHOWN = 20, GAPS_MAX = 50000 /* more than a full log has entries */ };

const struct rf_audit_link rf_audit_first = {"0", 1};

/* Without a JSON parser, because `status` follows the whole chain. */
bool rf_audit_link_of(const char *line, struct rf_audit_link *ret_link)
{
    char start[128] = "";
    memcpy(start, line, strnlen(line, sizeof(start) - 1));
    return sscanf(start, "{\"previous\":\"%64[0-9a-f]\",\"number\":%15lld", ret_link->previous, &ret_link->number) == 2;
}

bool rf_audit_follow(const char *line, size_t length, struct rf_audit_link *next)
{
    struct rf_audit_link own = {.number = next->number};
    const bool fits =
        rf_audit_link_of(line, &own) && own.number == next->number && strcmp(own.previous, next->previous) == 0;
    rf_sha256(line, length, next->previous);
    next->number = own.number + 1;
    return fits;
}

static void add_gap(struct rf_audit_chain *chain, const struct rf_audit_link *expected,
                    const struct rf_audit_link *found)
{
    rf_autofree char *both = rf_format("%s %s %lld", expected->previous, found->previous, found->number);
    char id[RF_SHA256_HEX];
    rf_sha256(both, strlen(both), id);
    id[ID_DIGITS] = '\0';
    if (json_object_size(chain->gaps) < GAPS_MAX)
        json_object_set_new(chain->gaps, id, json_integer(found->number > 1 ? found->number : 1));
}

/* An acknowledgement of release 0.2.0 names no gap, and covers none. */
static void take_acknowledgement(struct rf_audit_chain *chain, const char *line, size_t length)
{
    static const char action[] = ",\"action\":\"" RF_AUDIT_ACKNOWLEDGED "\"";
    rf_autojson json_t *entry = memmem(line, length, action, strlen(action)) ? json_loadb(line, length, 0, NULL) : NULL;
    const json_t *ids = json_object_get(entry, "gaps");
    for (size_t i = 0; i < json_array_size(ids); i++)
        json_object_set(chain->acknowledged, json_string_value(json_array_get(ids, i)), json_true());
}

/* A ring of unparsed lines. It has one more place for the last line, which is no entry. */
static void keep(struct rf_audit_chain *chain, const char *line, size_t length, bool fits)
{
    json_t *kept = json_pack("[o,s,b]", json_stringn_nocheck(line, length), chain->next.previous, fits);
    if (chain->lines <= chain->limit)
        json_array_append_new(chain->recent, kept);
    else
        json_array_set_new(chain->recent, chain->lines % (chain->limit + 1), kept);
}

static void begin(struct rf_audit_chain *chain, const char *line)
{
    if (!rf_audit_link_of(line, &chain->start))
        chain->start = rf_audit_first;
    chain->next = chain->start;
    chain->gaps = json_object();
    chain->acknowledged = json_object();
    chain->recent = json_array();
}

void rf_audit_chain_add(struct rf_audit_chain *chain, const char *line, size_t length)
{
    if (!chain->lines)
        begin(chain, line);
    const struct rf_audit_link expected = chain->next;
    const bool fits = rf_audit_follow(line, length, &chain->next);
    if (!fits) {
        struct rf_audit_link found = {.number = expected.number};
        rf_audit_link_of(line, &found);
        add_gap(chain, &expected, &found);
    }
    take_acknowledgement(chain, line, length);
    if (chain->limit)
        keep(chain, line, length, fits);
    chain->bytes += length + 1;
    chain->lines++;
}

/* Only a log that is long enough to have been rotated may lack its beginning. */
void rf_audit_chain_end(struct rf_audit_chain *chain)
{
    if (!chain->lines)
        rf_audit_chain_add(chain, "", 0);
    if (chain->bytes > RF_AUDIT_ROTATE_BYTES ||
        (chain->start.number == rf_audit_first.number && strcmp(chain->start.previous, rf_audit_first.previous) == 0))
        return;
    add_gap(chain, &rf_audit_first, &chain->start);
    if (chain->lines == json_array_size(chain->recent))
        json_array_set(json_array_get(chain->recent, 0), 2, json_false());
}

void rf_audit_chain_read(struct rf_audit_chain *chain, const char *lines)
{
    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1)
        rf_audit_chain_add(chain, lines, (size_t)(end - lines));
    rf_audit_chain_end(chain);
}

char *rf_audit_chain_gaps(const struct rf_audit_chain *chain, const json_t *known)
{
    const bool uncounted = json_object_size(chain->gaps) == GAPS_MAX;
    char *text = NULL;
    size_t count = 0;
    json_int_t last = 0;
    for (void *at = json_object_iter(chain->gaps); at; at = json_object_iter_next(chain->gaps, at)) {
        const json_int_t number = json_integer_value(json_object_iter_value(at));
        if (number == last || (!uncounted && json_object_get(known, json_object_iter_key(at))))
            continue;
        last = number;
        if (++count <= GAPS_SHOWN)
            rf_append(&text, "%s%lld", text ? ", " : "", number);
    }
    if (count > GAPS_SHOWN)
        rf_append(&text, " and %zu others", count - GAPS_SHOWN);
    return text;
}

json_t *rf_audit_chain_entries(const struct rf_audit_chain *chain)
{
    const size_t count = json_array_size(chain->recent);
    json_t *entries = json_array();
    for (size_t i = 0; i < count; i++) {
        const json_t *kept = json_array_get(chain->recent, (chain->lines + i) % count);
        rf_autojson json_t *entry = json_loads(json_string_value(json_array_get(kept, 0)), 0, NULL);
        if (!rf_json_string(entry, "action"))
            continue;
        json_object_set(entry, "hash", json_array_get(kept, 1));
        if (json_is_false(json_array_get(kept, 2)))
            json_object_set(entry, "gap", json_true());
        json_array_append(entries, entry);
    }
    return entries;
}

void rf_audit_chain_clear(struct rf_audit_chain *chain)
{
    json_decref(RF_STEAL(chain->gaps));
    json_decref(RF_STEAL(chain->acknowledged));
    json_decref(RF_STEAL(chain->recent));
}
