/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/yaml/anchors.h"

#include "base/core/memory.h"
#include "profiles/yaml/text.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

void rf_anchors_clear(struct rf_anchors *anchors)
{
    for (size_t i = 0; i < anchors->count; i++)
        rf_node_free(anchors->items[i].value);
    free(anchors->items);
    json_decref(anchors->indexes);
}

static void copy_value(rf_node *to, const rf_node *from)
{
    to->kind = from->kind;
    to->plain = from->plain;
    to->text = rf_strdup(from->text);
    for (size_t i = 0; i < from->count; i++) {
        const rf_node *child = &from->children[i];
        rf_node *copy = rf_array_add(&to->children, &to->count, sizeof(*copy));
        *copy = (rf_node){.line = child->line,
                          .column = child->column,
                          .key = rf_strdup(child->key),
                          .key_line = child->key_line,
                          .key_column = child->key_column};
        copy_value(copy, child);
    }
}

void rf_anchors_add(struct rf_anchors *anchors, const char *name, const rf_node *value)
{
    if (!anchors->indexes)
        anchors->indexes = json_object();
    json_object_set_new(anchors->indexes, name, json_integer((json_int_t)anchors->count));
    struct rf_anchor *anchor = rf_array_add(&anchors->items, &anchors->count, sizeof(*anchor));
    anchor->value = rf_alloc(sizeof(*anchor->value));
    *anchor->value = (rf_node){.line = value->line, .column = value->column};
    copy_value(anchor->value, value);
}

/* Counts a value against the limits, and returns how many levels it has. */
static unsigned charge(struct rf_anchors *anchors, const rf_node *node)
{
    unsigned below = 0;
    anchors->values++;
    anchors->bytes += (node->text ? strlen(node->text) : 0) + (node->key ? strlen(node->key) : 0);
    for (size_t i = 0; i < node->count; i++) {
        const unsigned levels = charge(anchors, &node->children[i]);
        below = levels > below ? levels : below;
    }
    return below + (node->kind != RF_NODE_TEXT);
}

char *rf_anchors_expand(struct rf_anchors *anchors, const char *name, unsigned depth, rf_node *node)
{
    const json_t *index = json_object_get(anchors->indexes, name);
    if (!index) {
        rf_autofree char *shown = rf_shown(name);
        return rf_format("no anchor `&%s` is complete before this alias; if `*` belongs to the value, put the whole "
                         "value in quotes",
                         shown);
    }
    struct rf_anchor *anchor = &anchors->items[json_integer_value(index)];
    if (depth + charge(anchors, anchor->value) > RF_YAML_DEPTH_MAX)
        return rf_strdup("lists and mappings are nested too deeply");
    if (anchors->values > RF_YAML_ALIAS_VALUES_MAX || anchors->bytes > RF_YAML_ALIAS_BYTES_MAX)
        return rf_format("aliases expand to more than %d values or %u MiB of text", RF_YAML_ALIAS_VALUES_MAX,
                         RF_YAML_ALIAS_BYTES_MAX >> 20);
    anchor->used = true;
    copy_value(node, anchor->value);
    return NULL;
}

const rf_node *rf_anchors_stray(const struct rf_anchors *anchors)
{
    for (size_t i = 0; i < anchors->count; i++)
        if (!anchors->items[i].used && anchors->items[i].value->plain)
            return anchors->items[i].value;
    return NULL;
}

static bool merge_map(rf_node *map, rf_node *source)
{
    const size_t before = map->count; /* a key that the source has twice stays so, and is reported */
    if (source->kind != RF_NODE_MAP)
        return false;
    for (size_t i = 0; i < source->count && map->count <= RF_YAML_CHILDREN_MAX; i++) {
        const rf_node *present = rf_node_child(map, source->children[i].key);
        if (present && present < map->children + before)
            continue;
        *(rf_node *)rf_array_add(&map->children, &map->count, sizeof(*map)) = source->children[i];
        source->children[i] = (rf_node){0};
    }
    return true;
}

bool rf_node_merge(rf_node *map, rf_node *source)
{
    if (source->kind != RF_NODE_LIST)
        return merge_map(map, source);
    for (size_t i = 0; i < source->count; i++)
        if (!merge_map(map, &source->children[i]))
            return false;
    return true;
}
