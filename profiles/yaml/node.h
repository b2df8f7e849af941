/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A YAML document as a tree that remembers where everything stands. Values stay text: the schema decides what they mean. */
#pragma once

#include "base/core/guard.h"

#include <stddef.h>

enum rf_node_kind { RF_NODE_TEXT, RF_NODE_LIST, RF_NODE_MAP };

typedef struct rf_node {
    enum rf_node_kind kind;
    unsigned line, column;         /* of the value, from 1 */
    char *key;                     /* in a mapping; else NULL */
    unsigned key_line, key_column; /* 0 where there is no key */
    char *text;                    /* of RF_NODE_TEXT, never NULL there */
    bool plain;                    /* written without quotes: may be a number, a boolean or nothing */
    struct rf_node *children;      /* of lists and mappings, in the order of the file */
    size_t count;
    unsigned end_line, end_column; /* after the value; 0 if an alias has copied it from elsewhere */
    bool flow;                     /* a list or mapping in brackets */
    bool alias, anchored;          /* it is written as `*name`, or with `&name` */
} rf_node;

/* Nothing is written there: `key:`, `key: ~` or `key: null`. */
bool rf_node_empty(const rf_node *node);

/* The first child with that key; NULL where there is none, or where `map` is no mapping. */
const rf_node *rf_node_child(const rf_node *map, const char *key);

/* The entry of a list that `selector` names: by its `name` or `id`, its own text, or its index from 0. Or NULL. */
const rf_node *rf_node_entry(const rf_node *list, const char *selector);

/* The node at a path such as "guests[crm].lan.open[0]", or NULL. */
const rf_node *rf_node_find(const rf_node *root, const char *path);

/* Whether both hold the same values. Quoting and the order of keys do not count. Either may be NULL. */
bool rf_node_same(const rf_node *left, const rf_node *right);

/* Replaces the value of `to`, but not its key, with a copy of `from`, which may be a part of it. */
void rf_node_assign(rf_node *to, const rf_node *from);

/* Appends a child without a value, which moves its siblings in memory. `key` is NULL in a list. */
rf_node *rf_node_add(rf_node *parent, const char *key);

/* Removes and frees one of the children. */
void rf_node_remove(rf_node *parent, const rf_node *child);

/* Where `path` ("guests[1].memory") stands: its value, or, where the file does not have it, the key (or start) of the
 * nearest mapping around it. Always answers something inside the document. */
void rf_node_locate(const rf_node *root, const char *path, unsigned *ret_line, unsigned *ret_column);

/* The same, but at its key where it has one. */
void rf_node_locate_key(const rf_node *root, const char *path, unsigned *ret_line, unsigned *ret_column);

/* Frees a node and all below it; the depth was bounded when it was read. NULL is fine. */
void rf_node_free(rf_node *node);
RF_GUARD(rf_node, rf_node_free);
#define rf_autonode RF_CLEANUP(rf_guard_rf_node)
