/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/shared.h"

#include "base/core/memory.h"
#include "profiles/yaml/emit.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

static const struct section {
    const char *parent, *key;
} sections[] = {{"node", "admins"}, {"node", "timezone"}, {"network", "guests"},
                {NULL, "cluster"},  {NULL, "access"},     {NULL, "guests"}};

static rf_node *read_map(const char *text)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autonode rf_node *root = text ? rf_yaml_read("", text, strlen(text), &ignored) : NULL;
    return root && root->kind == RF_NODE_MAP ? RF_STEAL(root) : NULL;
}

/* With a NULL key, the mapping itself. */
static rf_node *child_of(rf_node *map, const char *key)
{
    return map && key ? (rf_node *)rf_node_child(map, key) : map;
}

static rf_node *find(rf_node *root, const struct section *section)
{
    return child_of(child_of(root, section->parent), section->key);
}

/* A key without a value counts as left out. */
static rf_node *find_given(rf_node *root, const struct section *section)
{
    rf_node *node = find(root, section);
    return node && !rf_node_empty(node) ? node : NULL;
}

static void drop(rf_node *map, const char *key)
{
    rf_node *child = child_of(map, key);
    if (!child)
        return;
    rf_autonode rf_node *dropped = rf_alloc(sizeof(*dropped));
    *dropped = *child;
    map->count--;
    memmove(child, child + 1, (map->count - (size_t)(child - map->children)) * sizeof(*child));
}

static rf_node *add_map(rf_node *map, const char *key)
{
    rf_node *child = rf_array_add(&map->children, &map->count, sizeof(*child));
    *child = (rf_node){.kind = RF_NODE_MAP, .key = rf_strdup(key)};
    return child;
}

/* Gives `to` the section as `from` has it. The nodes are swapped, so each tree still frees what it holds. */
static void graft(rf_node *to, rf_node *from, const struct section *section)
{
    rf_node *source = find_given(from, section), *parent = child_of(to, section->parent), *target = find(to, section);
    if (!source) {
        drop(parent, section->key);
        return;
    }
    if (!parent || parent->kind != RF_NODE_MAP) {
        drop(to, section->parent);
        parent = add_map(to, section->parent);
    }
    if (!target)
        target = add_map(parent, section->key);
    const rf_node former = *target;
    *target = *source;
    *source = former;
}

static char *merge(const char *profile, const char *shared, bool replace)
{
    rf_autonode rf_node *to = read_map(profile), *from = read_map(shared);
    if (!to || !from)
        return NULL;
    rf_autosecret char *before = rf_yaml_emit(to);
    for (size_t i = 0; i < RF_COUNT(sections); i++)
        if (replace || !find_given(to, &sections[i]))
            graft(to, from, &sections[i]);
    rf_autosecret char *after = rf_yaml_emit(to);
    return rf_strdup(strcmp(before, after) == 0 ? profile : after);
}

char *rf_shared_extract(const char *profile)
{
    return merge("{}", profile, true);
}

char *rf_shared_replace(const char *profile, const char *shared)
{
    return merge(profile, shared, true);
}

char *rf_shared_complete(const char *profile, const char *shared)
{
    return merge(profile, shared, false);
}
