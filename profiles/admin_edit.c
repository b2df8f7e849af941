/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/admin_edit.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "profiles/yaml/encoding.h"
#include "profiles/yaml/value.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

#define SPACE " \t\r\n"

enum { ATTEMPTS = 200 };

static const rf_node *admins_of(const rf_node *root)
{
    const rf_node *node = root ? rf_node_child(root, "node") : NULL;
    return node ? rf_node_child(node, "admins") : NULL;
}

const rf_node *rf_admin_entry(const rf_node *root, const char *name)
{
    const rf_node *admins = admins_of(root);
    for (size_t i = 0; admins && i < admins->count; i++) {
        const rf_node *own = rf_node_child(&admins->children[i], "name");
        if (own && own->text && strcmp(own->text, name) == 0)
            return &admins->children[i];
    }
    return NULL;
}

/* Columns count characters. */
static const char *position_of(const char *text, const rf_node *node)
{
    text += rf_utf8_mark(text);
    for (unsigned line = 1; *text && line < node->line; text++)
        line += *text == '\n';
    for (unsigned column = 1; *text && column < node->column;)
        column += (*++text & 0xc0) != 0x80;
    return text;
}

static const char *back_over(const char *text, const char *at, const char *characters)
{
    while (at > text && strchr(characters, at[-1]))
        at--;
    return at;
}

/* The tree has no end positions, so this cuts from `start` through each `last` in turn, until the parser reads the
 * expected document. */
static char *cut(const char *text, const char *start, char last, const json_t *expected)
{
    const char *end = start;
    for (int attempt = 0; *end && attempt < ATTEMPTS; attempt++) {
        end = strchrnul(end, last);
        end += *end != '\0';
        rf_autoproblems rf_problems ignored = {0};
        rf_autofree char *rest =
            rf_format("%.*s%s", (int)(start - text), text, end + strspn(end, last == ',' ? SPACE : ""));
        rf_autonode rf_node *root = rf_yaml_read("", rest, strlen(rest), &ignored);
        rf_autojson json_t *found = root ? rf_node_json(root) : NULL;
        if (json_equal(found, expected))
            return RF_STEAL(rest);
    }
    return NULL;
}

/* From a flow collection, with the comma after or before it. */
static char *cut_item(const char *text, const char *start, char last, const json_t *expected)
{
    const char *before = back_over(text, start, SPACE);
    return cut(text, start, ',', expected)
               ?: cut(text, before > text && before[-1] == ',' ? before - 1 : start, last, expected);
}

/* JSON has no key without a value. */
static char *cut_key(const char *text, const rf_node *admins, const json_t *emptied)
{
    const char *start = position_of(text, &(rf_node){.line = admins->key_line, .column = admins->key_column});
    rf_autojson json_t *expected = json_deep_copy(emptied);
    json_object_del(json_object_get(expected, "node"), "admins");
    return cut_item(text, start, ']', expected);
}

char *rf_admin_delete(const char *text, const rf_node *root, const rf_node *entry)
{
    const rf_node *admins = admins_of(root);
    rf_autojson json_t *expected = rf_node_json(root);
    json_t *node = json_object_get(expected, "node");
    json_array_remove(json_object_get(node, "admins"), (size_t)(entry - admins->children));
    if (admins->count == 1) /* `[]` would also remove the admins of included files */
        json_object_set(node, "admins", json_null());
    const char *start = position_of(text, entry), *before = back_over(text, start, SPACE);
    if (before-- == text)
        return NULL;
    if (*before == '-')
        return cut(text, back_over(text, before, " "), '\n', expected);
    if (admins->count == 1)
        return cut_key(text, admins, expected) ?: cut(text, position_of(text, admins), ']', expected);
    return cut_item(text, start, '}', expected);
}
