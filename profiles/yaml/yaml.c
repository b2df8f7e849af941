/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * YAML text to a tree, from libyaml's events. Events, not its document API: an alias or an endless nesting is seen before
 * anything was built from it.
 */
#include "profiles/yaml/yaml.h"

#include "base/core/memory.h"
#include "profiles/yaml/anchors.h"
#include "profiles/yaml/encoding.h"
#include "profiles/yaml/syntax.h"
#include "profiles/yaml/text.h"

#include <string.h>
#include <yaml.h>

struct reader {
    yaml_parser_t parser;
    const char *name;
    const char *text;
    rf_problems *problems;
    struct rf_anchors anchors;
    const rf_node *open[RF_YAML_DEPTH_MAX]; /* the lists and mappings being read, outermost first */
    bool *surrogates;                       /* set instead of a problem at an escaped surrogate; or NULL */
};

#define autoevent RF_CLEANUP(yaml_event_delete)

static int complain(struct reader *reader, yaml_mark_t mark, const char *text)
{
    rf_problem_at(reader->problems, reader->name, (unsigned)mark.line + 1, (unsigned)mark.column + 1, NULL, "%s", text);
    return -1;
}

/* Of a scalar, or of the start of a list or mapping. */
struct properties {
    const char *anchor, *tag;
};

#define PROPERTIES(data) ((struct properties){(const char *)(data).anchor, (const char *)(data).tag})

static struct properties properties_of(const yaml_event_t *event)
{
    if (event->type == YAML_SCALAR_EVENT)
        return PROPERTIES(event->data.scalar);
    if (event->type == YAML_SEQUENCE_START_EVENT)
        return PROPERTIES(event->data.sequence_start);
    return event->type == YAML_MAPPING_START_EVENT ? PROPERTIES(event->data.mapping_start) : (struct properties){0};
}

static int next_event(struct reader *reader, yaml_event_t *event)
{
    if (!yaml_parser_parse(&reader->parser, event)) {
        if (reader->surrogates && reader->parser.problem && strstr(reader->parser.problem, "Unicode character escape"))
            *reader->surrogates = true;
        else
            rf_syntax_problem(&reader->parser, reader->name, reader->text, reader->problems);
        return -1;
    }
    if (properties_of(event).tag)
        return complain(reader, event->start_mark,
                        "tags (`!name`) are not allowed in a profile; remove it, or put the whole value in quotes");
    /* A quoted "\0" would hide the rest of the text from everything that reads it as a C string. */
    if (event->type == YAML_SCALAR_EVENT && memchr(event->data.scalar.value, 0, event->data.scalar.length))
        return complain(reader, event->start_mark, "a NUL character inside a value; remove it");
    return 0;
}

static int read_value(struct reader *reader, const yaml_event_t *event, unsigned depth, rf_node *node);

/* About the list or mapping at `depth`, which it names. */
static int complain_length(struct reader *reader, yaml_mark_t mark, unsigned depth)
{
    rf_autofree char *path = NULL;
    for (unsigned i = 1; i <= depth; i++) {
        rf_autofree char *key = reader->open[i]->key ? rf_shown(reader->open[i]->key) : NULL;
        if (key)
            rf_append(&path, "%s%s", path ? "." : "", key);
        else
            rf_append(&path, "[%zu]", reader->open[i - 1]->count - 1);
    }
    rf_problem_at(reader->problems, reader->name, (unsigned)mark.line + 1, (unsigned)mark.column + 1, path,
                  "has more than %d entries", RF_YAML_CHILDREN_MAX);
    return -1;
}

static void set_end(rf_node *node, yaml_mark_t mark)
{
    node->end_line = (unsigned)mark.line + 1;
    node->end_column = (unsigned)mark.column + 1;
}

/* A key and its value. */
static int read_pair(struct reader *reader, const yaml_event_t *key, unsigned depth, rf_node *child)
{
    autoevent yaml_event_t value = {0};
    if (key->type != YAML_SCALAR_EVENT)
        return complain(reader, key->start_mark, "a list, mapping or alias cannot be a key; write `key: value`");
    child->key = rf_strdup((const char *)key->data.scalar.value);
    child->key_line = (unsigned)key->start_mark.line + 1;
    child->key_column = (unsigned)key->start_mark.column + 1;
    return next_event(reader, &value) || read_value(reader, &value, depth, child) ? -1 : 0;
}

static bool is_merge_key(const yaml_event_t *event)
{
    return event->type == YAML_SCALAR_EVENT && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           strcmp((const char *)event->data.scalar.value, "<<") == 0;
}

/* The mapping's own keys win wherever `<<` stands, so this comes last. */
static int merge(struct reader *reader, unsigned depth, rf_node *map, rf_node *source)
{
    const yaml_mark_t mark = {.line = source->key_line - 1, .column = source->key_column - 1};
    if (!rf_node_merge(map, source))
        return complain(reader, mark, "`<<` takes a mapping or a list of mappings; write for example `<<: *name`");
    return map->count > RF_YAML_CHILDREN_MAX ? complain_length(reader, mark, depth) : 0;
}

/* The children of the list or mapping at `depth`, up to its end. */
static int read_children(struct reader *reader, unsigned depth, rf_node *node)
{
    rf_autonode rf_node *merged = NULL;
    reader->open[depth] = node;
    for (;;) {
        autoevent yaml_event_t event = {0};
        if (next_event(reader, &event))
            return -1;
        if (node->flow)
            set_end(node, event.end_mark);
        if (event.type == YAML_SEQUENCE_END_EVENT || event.type == YAML_MAPPING_END_EVENT)
            return merged ? merge(reader, depth, node, merged) : 0;
        if (node->count == RF_YAML_CHILDREN_MAX)
            return complain_length(reader, event.start_mark, depth);
        rf_node *child;
        if (node->kind == RF_NODE_LIST || !is_merge_key(&event))
            child = rf_array_add(&node->children, &node->count, sizeof(*node));
        else if (merged)
            return complain(reader, event.start_mark, "duplicate key `<<`; write `<<: [*first, *second]`");
        else
            child = merged = rf_alloc(sizeof(*merged));
        if ((node->kind == RF_NODE_LIST ? read_value : read_pair)(reader, &event, depth + 1, child))
            return -1;
        node->end_line = child->end_line;
        node->end_column = child->end_column;
    }
}

static int read_value(struct reader *reader, const yaml_event_t *event, unsigned depth, rf_node *node)
{
    node->line = (unsigned)event->start_mark.line + 1;
    node->column = (unsigned)event->start_mark.column + 1;
    node->alias = event->type == YAML_ALIAS_EVENT;
    node->anchored = properties_of(event).anchor != NULL;
    set_end(node, event->end_mark);
    if (node->alias) {
        rf_autofree char *wrong =
            rf_anchors_expand(&reader->anchors, (const char *)event->data.alias.anchor, depth, node);
        return wrong ? complain(reader, event->start_mark, wrong) : 0;
    }
    if (event->type == YAML_SCALAR_EVENT) {
        node->kind = RF_NODE_TEXT;
        node->text = rf_strdup((const char *)event->data.scalar.value);
        node->plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    } else {
        node->kind = event->type == YAML_SEQUENCE_START_EVENT ? RF_NODE_LIST : RF_NODE_MAP;
        node->flow = node->kind == RF_NODE_LIST ? event->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE
                                                : event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
        if (depth >= RF_YAML_DEPTH_MAX)
            return complain(reader, event->start_mark, "lists and mappings are nested too deeply");
        if (read_children(reader, depth, node))
            return -1;
    }
    if (properties_of(event).anchor)
        rf_anchors_add(&reader->anchors, properties_of(event).anchor, node);
    return 0;
}

static int expect(struct reader *reader, yaml_event_type_t type, const char *otherwise)
{
    autoevent yaml_event_t event = {0};
    if (next_event(reader, &event))
        return -1;
    return event.type == type ? 0 : complain(reader, event.start_mark, otherwise);
}

static int read_document(struct reader *reader, rf_node *root)
{
    if (expect(reader, YAML_STREAM_START_EVENT, "invalid YAML"))
        return -1;
    if (expect(reader, YAML_DOCUMENT_START_EVENT, "empty; a profile begins with `richtfest: 1`"))
        return -1;
    autoevent yaml_event_t event = {0};
    if (next_event(reader, &event) || read_value(reader, &event, 0, root))
        return -1;
    if (expect(reader, YAML_DOCUMENT_END_EVENT, "invalid YAML"))
        return -1;
    const rf_node *stray = rf_anchors_stray(&reader->anchors);
    if (stray)
        return complain(reader, (yaml_mark_t){.line = stray->line - 1, .column = stray->column - 1},
                        "no alias uses this anchor; remove it, or if `&` belongs to the value, put the whole value in "
                        "quotes");
    return expect(reader, YAML_STREAM_END_EVENT, "a second document begins here; a profile is one document");
}

static void close_reader(struct reader *reader)
{
    yaml_parser_delete(&reader->parser);
    rf_anchors_clear(&reader->anchors);
}

static rf_node *read_utf8(const char *name, const char *text, bool *ret_surrogates, rf_problems *problems)
{
    RF_CLEANUP(close_reader)
    struct reader reader = {.name = name, .text = text, .problems = problems, .surrogates = ret_surrogates};
    if (!yaml_parser_initialize(&reader.parser))
        abort();
    yaml_parser_set_encoding(&reader.parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&reader.parser, (const unsigned char *)text, strlen(text));
    rf_autonode rf_node *root = rf_alloc(sizeof(*root));
    return read_document(&reader, root) ? NULL : RF_STEAL(root);
}

rf_node *rf_yaml_read(const char *name, const char *text, size_t size, rf_problems *problems)
{
    rf_autosecret char *converted = rf_utf8_from(text, size, &size);
    char *utf8 = converted + rf_utf8_mark(converted);
    bool surrogates = false;
    size -= (size_t)(utf8 - converted);
    if (!rf_text_check(name, utf8, size, problems))
        return NULL;
    rf_node *root = read_utf8(name, utf8, &surrogates, problems);
    if (!surrogates)
        return root;
    /* Only now: outside of double quotes the same characters are ordinary text. */
    rf_join_surrogates(utf8, size);
    return read_utf8(name, utf8, NULL, problems);
}
