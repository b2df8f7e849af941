/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Anchors, aliases and merge keys, expanded within the limits of yaml.h. Only yaml.c includes this. */
#pragma once

#include "profiles/yaml/node.h"

#include <jansson.h>

struct rf_anchor {
    rf_node *value;
    bool used;
};

struct rf_anchors {
    struct rf_anchor *items;
    size_t count;
    json_t *indexes;      /* by name; the latest anchor of a name counts */
    size_t values, bytes; /* added by aliases so far */
};

void rf_anchors_clear(struct rf_anchors *anchors);

/* Keeps a copy of a complete value. */
void rf_anchors_add(struct rf_anchors *anchors, const char *name, const rf_node *value);

/* Fills `node`, which lies `depth` levels deep, with the value of an anchor; its key and position stay. Returns NULL,
 * or a message that the caller frees. */
char *rf_anchors_expand(struct rf_anchors *anchors, const char *name, unsigned depth, rf_node *node);

/* An unquoted single value whose anchor no alias uses, as in `company: &Co GmbH`; or NULL. */
const rf_node *rf_anchors_stray(const struct rf_anchors *anchors);

/* Moves the keys that `map` lacks out of `source`, a mapping or a list of mappings. False if it is neither. */
bool rf_node_merge(rf_node *map, rf_node *source);
