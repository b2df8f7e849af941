/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Each round parses the text and removes its first difference. The parser thereby checks every result. */
#include "profiles/yaml/rewrite.h"

#include "base/core/memory.h"
#include "profiles/yaml/encoding.h"
#include "profiles/yaml/render.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

#define SPACE " \t\r\n"
enum { ROUNDS_MAX = 2 * RF_YAML_CHILDREN_MAX };

struct difference {
    const rf_node *parent; /* in the text; NULL for the document itself */
    const rf_node *actual; /* NULL: `wanted` is inserted before the child `index` */
    const rf_node *wanted; /* NULL: `actual` is removed */
    size_t index;
    const rf_node *anchor; /* that contains it, or NULL */
};

/* Whether a list has an entry with the same name, or the same value, from index `first` on. */
static bool has_counterpart(const rf_node *list, size_t first, const rf_node *entry)
{
    const rf_node *name = rf_node_child(entry, "name") ?: entry;
    for (size_t i = first; i < list->count; i++)
        if (rf_node_same(rf_node_child(&list->children[i], "name") ?: &list->children[i], name))
            return true;
    return false;
}

static struct difference list_difference(const rf_node *actual, const rf_node *wanted)
{
    size_t i = 0;
    while (i < actual->count && i < wanted->count && rf_node_same(&actual->children[i], &wanted->children[i]))
        i++;
    const rf_node *has = i < actual->count ? &actual->children[i] : NULL;
    const rf_node *wants = i < wanted->count ? &wanted->children[i] : NULL;
    if (has && actual->count > wanted->count && !has_counterpart(wanted, i, has))
        wants = NULL;
    else if (wants && wanted->count > actual->count && !has_counterpart(actual, i, wants))
        has = NULL;
    return (struct difference){actual, has, wants, .index = i};
}

/* Removals come last, so that the mapping is never empty in between. */
static struct difference map_difference(const rf_node *actual, const rf_node *wanted)
{
    for (const rf_node *wants = wanted->children; wants && wants < wanted->children + wanted->count; wants++)
        if (!rf_node_same(rf_node_child(actual, wants->key), wants))
            return (struct difference){actual, rf_node_child(actual, wants->key), wants, .index = actual->count};
    const rf_node *has = actual->children;
    while (has < actual->children + actual->count - 1 && rf_node_child(wanted, has->key))
        has++;
    return (struct difference){.parent = actual, .actual = has};
}

static bool is_block(const rf_node *node)
{
    return node->kind != RF_NODE_TEXT && !node->flow && !node->alias;
}

/* `outer` with its own place narrowed down to one entry. */
static struct difference narrow(struct difference outer)
{
    const rf_node *actual = outer.actual, *wanted = outer.wanted;
    if (actual && !actual->end_line && wanted) /* a key of its own overrides the merged one */
        outer.actual = actual = NULL;
    if (actual && wanted && actual->anchored)
        outer.anchor = actual;
    if (!actual || !wanted || actual->kind == RF_NODE_TEXT || actual->alias)
        return outer;
    if (is_block(actual) && rf_node_empty(wanted) && !*wanted->text)
        return (struct difference){actual, &actual->children[actual->count - 1], .anchor = outer.anchor};
    if (actual->kind != wanted->kind || (is_block(actual) && !wanted->count))
        return outer;
    struct difference inner = (actual->kind == RF_NODE_MAP ? map_difference : list_difference)(actual, wanted);
    inner.anchor = outer.anchor;
    return narrow(inner);
}

/* Columns count characters. */
static const char *position(const char *text, unsigned line, unsigned column)
{
    text += rf_utf8_mark(text);
    for (; *text && line > 1; text++)
        line -= *text == '\n';
    while (*text && column > 1)
        column -= (*++text & 0xc0) != 0x80;
    return text;
}

static const char *back_over(const char *text, const char *at, const char *characters)
{
    while (at > text && strchr(characters, at[-1]))
        at--;
    return at;
}

static const char *line_start(const char *text, const char *at)
{
    while (at > text && at[-1] != '\n')
        at--;
    return at;
}

static const char *line_end(const char *at)
{
    return at + strcspn(at, "\r\n");
}

static const char *value_start(const char *text, const rf_node *node)
{
    return position(text, node->line, node->column);
}

/* The parser counts the blank lines after a literal block as a part of it. */
static const char *value_end(const char *text, const rf_node *node)
{
    const char *start = value_start(text, node), *end = position(text, node->end_line, node->end_column);
    return end > start ? back_over(start, end, SPACE) : start;
}

/* At its key or its dash. */
static const char *entry_start(const char *text, const rf_node *parent, const rf_node *entry)
{
    if (entry->key)
        return position(text, entry->key_line, entry->key_column);
    const char *start = value_start(text, entry), *before = back_over(text, start, SPACE);
    return !parent->flow && before > text && before[-1] == '-' ? before - 1 : start;
}

static size_t indent_of(const char *text, const rf_node *block)
{
    const rf_node *first = block->children;
    if (first->key)
        return (first->end_line ? first->key_column : block->column) - 1;
    const char *dash = entry_start(text, block, first);
    return (size_t)(dash - line_start(text, dash));
}

/* The end of the line, or of the following comments that are indented further, and so belong to the same entry. */
static const char *after_comments(const char *at, size_t indent)
{
    const char *end = line_end(at);
    for (const char *next = end; *(next += strspn(next, "\r\n"));) {
        const size_t spaces = strspn(next, " ");
        if (next[spaces] != '#' || spaces <= indent)
            break;
        next = end = line_end(next);
    }
    return end;
}

/* Takes `inserted`, which may be NULL, and gives it the line endings of the text. */
static char *splice(const char *text, const char *from, const char *to, char *inserted)
{
    rf_autosecret char *given = inserted;
    rf_autosecret char *lines = rf_replace(given ?: "", "\n", strstr(text, "\r\n") ? "\r\n" : "\n");
    return rf_format("%.*s%s%s", (int)(from - text), text, lines, to > from ? to : from);
}

/* A literal block needs a line break after it. */
static bool allows_literal(const char *at)
{
    return *at == '\r' || *at == '\n';
}

static char *replace(const char *text, const struct difference *change)
{
    const rf_node *parent = change->parent, *actual = change->actual;
    const char *start = value_start(text, actual), *end = value_end(text, actual);
    const bool in_block = !parent->flow && actual->key, was_literal = start < end && strchr("|>", *start);
    const char *after = in_block ? after_comments(end, indent_of(text, parent)) : end;
    if (in_block && allows_literal(after) && ((was_literal && after == end) || start == end)) {
        rf_autosecret char *value = rf_render_value(change->wanted, indent_of(text, parent));
        if (*value == '\n' && !was_literal)
            return splice(text, after, after, RF_STEAL(value));
        if (after == end)
            return splice(text, back_over(text, start, " "), end, RF_STEAL(value));
    }
    const char quote = start < end && strchr("\"'", *start) ? *start : '\0';
    rf_autosecret char *value = rf_render_inline(change->wanted, parent->flow, quote);
    if (is_block(actual) && actual->key) {
        const char *colon = strchrnul(entry_start(text, parent, actual), ':');
        return splice(text, colon, end, rf_format(": %s", value));
    }
    return splice(text, start, end, rf_format("%s%s", start == end ? " " : "", value));
}

static char *insert_in_flow(const char *text, const struct difference *change)
{
    const rf_node *parent = change->parent, *last = NULL;
    rf_autosecret char *entry = rf_render_flow_entry(change->wanted);
    for (size_t i = 0; i < change->index; i++)
        last = parent->children[i].end_line ? &parent->children[i] : last;
    const char *at = last ? value_end(text, last) : value_start(text, parent) + 1;
    return splice(text, at, at, rf_format("%s%s%s", last ? ", " : "", entry, !last && parent->count ? ", " : ""));
}

static char *insert_in_block(const char *text, const struct difference *change)
{
    const rf_node *parent = change->parent;
    const rf_node *sibling = &parent->children[change->index ? change->index - 1 : 0];
    const size_t indent = indent_of(text, parent);
    rf_autosecret char *entry = rf_render_block_entry(change->wanted, indent, sibling->flow);
    if (!change->index) {
        const char *dash = entry_start(text, parent, sibling);
        return splice(text, dash, dash, rf_format("%s\n%*s", entry + 1 + indent, (int)indent, ""));
    }
    const char *at = after_comments(value_end(text, parent->kind == RF_NODE_MAP ? parent : sibling), indent);
    return splice(text, at, at, rf_format("%s%s", entry, !allows_literal(at) && strstr(entry, ": |\n") ? "\n" : ""));
}

/* With the line break before them. */
static char *remove_lines(const char *text, const char *start, const char *end)
{
    const char *from = line_start(text, start), *to = line_end(end);
    if (from == text)
        return splice(text, from, to + strspn(to, "\r\n"), NULL);
    return splice(text, back_over(text, from - 1, "\r"), to, NULL);
}

static bool begins_line(const char *text, const char *at)
{
    return back_over(text, at, " \t") == line_start(text, at);
}

/* With the comma after it, or else the one before it. */
static char *remove_from_flow(const char *text, const char *start, const char *end)
{
    const char *before = back_over(text, start, SPACE), *after = end + strspn(end, SPACE);
    const char *rest = *after == ',' ? after + 1 + strspn(after + 1, " ") : end;
    if (*after == ',' && begins_line(text, start) && strchr("#\r\n", *rest))
        return remove_lines(text, start, rest);
    const bool follows_comment =
        memchr(line_start(text, before), '#', (size_t)(before - line_start(text, before))) && begins_line(text, start);
    return splice(text, *after != ',' && before[-1] == ',' && !follows_comment ? before - 1 : start, rest, NULL);
}

static char *remove_entry(const char *text, const struct difference *change)
{
    const char *start = entry_start(text, change->parent, change->actual), *end = value_end(text, change->actual);
    if (change->parent->flow)
        return remove_from_flow(text, start, end);
    if (begins_line(text, start))
        return remove_lines(text, start, end);
    return splice(text, start, line_end(end) + strspn(line_end(end), SPACE), NULL); /* it shares its dash's line */
}

static char *resolve(const char *text, const struct difference *change)
{
    if (!change->parent || (change->actual && !change->actual->end_line))
        return NULL;
    if (!change->actual)
        return (change->parent->flow ? insert_in_flow : insert_in_block)(text, change);
    return (change->wanted ? replace : remove_entry)(text, change);
}

char *rf_yaml_rewrite(const char *given, const rf_node *wanted, rf_error **err)
{
    rf_autosecret char *text = rf_strdup(given);
    unsigned line = 1;
    for (int round = 0; text && round < ROUNDS_MAX; round++) {
        rf_autoproblems rf_problems ignored = {0};
        rf_autonode rf_node *root = rf_yaml_read("", text, strlen(text), &ignored);
        if (!root)
            break;
        if (rf_node_same(root, wanted))
            return RF_STEAL(text);
        const struct difference change = narrow((struct difference){.actual = root, .wanted = wanted});
        line = (change.anchor ?: change.actual ?: change.parent)->line;
        rf_autosecret char *former = RF_STEAL(text);
        text = change.anchor ? NULL : resolve(former, &change);
        if (rf_same(text, former))
            break;
    }
    rf_fail(err, RF_BAD_PROFILE,
            "cannot change line %u alone, usually because of an anchor or alias; edit the profile by hand", line);
    return NULL;
}
