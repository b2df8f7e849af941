/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The tree of a YAML document: looking up and freeing. */
#include "profiles/yaml/node.h"

#include "base/core/memory.h"

#include <string.h>

bool rf_node_empty(const rf_node *node)
{
    if (node->kind != RF_NODE_TEXT || !node->plain)
        return false;
    return !*node->text || !strcmp(node->text, "~") || !strcmp(node->text, "null");
}

static const rf_node *child_named(const rf_node *map, const char *key, size_t length)
{
    if (map->kind != RF_NODE_MAP)
        return NULL;
    for (size_t i = 0; i < map->count; i++)
        if (!strncmp(map->children[i].key, key, length) && !map->children[i].key[length])
            return &map->children[i];
    return NULL;
}

const rf_node *rf_node_child(const rf_node *map, const char *key)
{
    return child_named(map, key, strlen(key));
}

const rf_node *rf_node_entry(const rf_node *list, const char *selector)
{
    if (list->kind != RF_NODE_LIST)
        return NULL;
    if (*selector && !selector[strspn(selector, "0123456789")]) {
        const unsigned long index = strtoul(selector, NULL, 10);
        return index < list->count ? &list->children[index] : NULL;
    }
    for (const rf_node *entry = list->children; entry && entry < list->children + list->count; entry++)
        if (rf_same((rf_node_child(entry, "name") ?: rf_node_child(entry, "id") ?: entry)->text, selector))
            return entry;
    return NULL;
}

/* One part of a path, "memory" or "[1]"; *path is moved behind it and its separator. */
static const rf_node *step_down(const rf_node *node, const char **path)
{
    const char *part = *path;
    if (*part == '[') {
        rf_autofree char *selector = rf_format("%.*s", (int)strcspn(part + 1, "]"), part + 1);
        const char *end = part + 1 + strlen(selector);
        *path = end + strspn(end, "].");
        return rf_node_entry(node, selector);
    }
    size_t length = strcspn(part, ".[");
    *path = part + length + (part[length] == '.');
    return child_named(node, part, length);
}

/* The node at `path`, or the nearest one around it. */
static const rf_node *find(const rf_node *root, const char *path, bool *ret_exact)
{
    const rf_node *node = root;
    const rf_node *below = root;
    while (*path && (below = step_down(node, &path)))
        node = below;
    *ret_exact = below != NULL;
    return node;
}

const rf_node *rf_node_find(const rf_node *root, const char *path)
{
    bool exact;
    const rf_node *node = find(root, path, &exact);
    return exact ? node : NULL;
}

bool rf_node_same(const rf_node *left, const rf_node *right)
{
    if (!left || !right || left->kind != right->kind || left->count != right->count)
        return left == right;
    for (size_t i = 0; i < left->count; i++) {
        const rf_node *child = &left->children[i], *other = &right->children[i];
        if (!rf_node_same(child,
                          !child->key || rf_same(child->key, other->key) ? other : rf_node_child(right, child->key)))
            return false;
    }
    return left->kind != RF_NODE_TEXT ||
           (rf_same(left->text, right->text) && rf_node_empty(left) == rf_node_empty(right));
}

static void locate(const rf_node *node, bool key, unsigned *ret_line, unsigned *ret_column)
{
    key = key && node->key_line;
    *ret_line = key ? node->key_line : node->line;
    *ret_column = key ? node->key_column : node->column;
}

void rf_node_locate(const rf_node *root, const char *path, unsigned *ret_line, unsigned *ret_column)
{
    bool exact;
    const rf_node *node = find(root, path, &exact);
    locate(node, !exact, ret_line, ret_column);
}

void rf_node_locate_key(const rf_node *root, const char *path, unsigned *ret_line, unsigned *ret_column)
{
    bool exact;
    locate(find(root, path, &exact), true, ret_line, ret_column);
}

static void clear(rf_node *node)
{
    for (size_t i = 0; i < node->count; i++)
        clear(&node->children[i]);
    free(node->children);
    free(node->text);
    free(node->key);
}

void rf_node_free(rf_node *node)
{
    if (!node)
        return;
    clear(node);
    free(node);
}

rf_node *rf_node_add(rf_node *parent, const char *key)
{
    rf_node *child = rf_array_add(&parent->children, &parent->count, sizeof(*child));
    *child = (rf_node){.key = rf_strdup(key), .text = rf_strdup(""), .plain = true};
    return child;
}

void rf_node_assign(rf_node *to, const rf_node *from)
{
    rf_node copy = {.kind = from->kind, .text = rf_strdup(from->text), .plain = from->plain};
    copy.key = RF_STEAL(to->key);
    for (size_t i = 0; i < from->count; i++)
        rf_node_assign(rf_node_add(&copy, from->children[i].key), &from->children[i]);
    clear(to);
    *to = copy;
}

void rf_node_remove(rf_node *parent, const rf_node *child)
{
    const size_t index = (size_t)(child - parent->children);
    clear(&parent->children[index]);
    memmove(&parent->children[index], child + 1, (--parent->count - index) * sizeof(*child));
}
