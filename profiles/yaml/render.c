/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/yaml/render.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

enum { STEP = 2, INLINE_MAX = 70 };

/* Whether the parser reads `written`, as the value of a key, as `text`. */
static bool reads_as(const char *written, bool flow, const char *text)
{
    rf_autoproblems rf_problems ignored = {0};
    rf_autofree char *document = rf_format(flow ? "{k: %s}" : "k: %s\n", written);
    rf_autonode rf_node *root = rf_yaml_read("", document, strlen(document), &ignored);
    return root && root->count == 1 && rf_same(root->children[0].text, text);
}

static char *scalar(const char *text, bool plain, bool flow, char quote)
{
    if (plain && !quote && reads_as(text, flow, text))
        return rf_strdup(text);
    rf_autofree char *doubled = rf_replace(text, "'", "''"), *single = rf_format("'%s'", doubled);
    if (quote == '\'' && reads_as(single, flow, text))
        return RF_STEAL(single);
    rf_autojson json_t *json = json_string(text);
    rf_autofree char *quoted = json_dumps(json, JSON_ENCODE_ANY) ?: rf_strdup("\"\"");
    return reads_as(quoted, flow, text) ? RF_STEAL(quoted) : json_dumps(json, JSON_ENCODE_ANY | JSON_ENSURE_ASCII) ?: RF_STEAL(quoted);
}

static char *key_of(const rf_node *entry)
{
    return scalar(entry->key, *entry->key && strcmp(entry->key, "<<") != 0, true, 0);
}

char *rf_render_flow_entry(const rf_node *entry)
{
    rf_autofree char *key = entry->key ? key_of(entry) : NULL, *value = rf_render_inline(entry, true, 0);
    return key ? rf_format("%s: %s", key, value) : RF_STEAL(value);
}

char *rf_render_inline(const rf_node *value, bool flow, char quote)
{
    if (value->kind == RF_NODE_TEXT)
        return rf_node_empty(value) ? rf_strdup(value->text) : scalar(value->text, value->plain, flow, quote);
    char *text = rf_strdup(value->kind == RF_NODE_MAP ? "{" : "[");
    for (size_t i = 0; i < value->count; i++) {
        rf_autofree char *entry = rf_render_flow_entry(&value->children[i]);
        rf_append(&text, "%s%s", i ? ", " : "", entry);
    }
    rf_append(&text, "%s", value->kind == RF_NODE_MAP ? "}" : "]");
    return text;
}

/* A text of several lines as a literal block, or NULL if that cannot express it. */
static char *literal(const char *text, size_t indent)
{
    if (!strchr(text, '\n'))
        return NULL;
    rf_autofree char *block = rf_strdup(text[strlen(text) - 1] == '\n' ? "|" : "|-");
    for (const char *line = text; *line;) {
        const size_t length = strcspn(line, "\n");
        rf_append(&block, "\n%*s%.*s", length ? (int)indent : 0, "", (int)length, line);
        line += length + (line[length] != '\0');
    }
    return reads_as(block, false, text) ? rf_format(" %s", block) : NULL;
}

static bool is_flat(const rf_node *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->children[i].kind != RF_NODE_TEXT)
            return false;
    return true;
}

char *rf_render_value(const rf_node *value, size_t indent)
{
    rf_autofree char *line = rf_render_inline(value, false, 0);
    char *text = value->kind == RF_NODE_TEXT ? literal(value->text, indent + STEP) : NULL;
    const bool short_list = value->kind == RF_NODE_LIST && is_flat(value) && strlen(line) <= INLINE_MAX;
    for (size_t i = 0; !short_list && i < value->count; i++) {
        rf_autofree char *entry = rf_render_block_entry(&value->children[i], indent + STEP, false);
        rf_append(&text, "%s", entry);
    }
    return text ?: rf_format("%s%s", *line ? " " : "", line);
}

char *rf_render_block_entry(const rf_node *entry, size_t indent, bool compact)
{
    rf_autofree char *key = entry->key ? key_of(entry) : NULL;
    const bool one_line = !key && (compact || entry->kind != RF_NODE_MAP);
    rf_autofree char *value = one_line ? rf_render_inline(entry, false, 0) : rf_render_value(entry, indent);
    if (key)
        return rf_format("\n%*s%s:%s", (int)indent, "", key, value);
    return rf_format("\n%*s- %s", (int)indent, "", value + strspn(value, " \n"));
}
