/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads a compose file by the schema: expands aliases, substitutes variables, and gives each value Docker's type. */
#include "postinstall/catalog/compose_stack_parts.h"
#include "postinstall/catalog/compose_stack_schema.h"
#include "profiles/yaml/suggest.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <string.h>
#include <yaml.h>

#define DECIMAL "([0-9]+\\.?[0-9]*|\\.[0-9]+)"
#define TRUE_WORDS "true True TRUE yes Yes YES on On ON y Y"
#define FALSE_WORDS "false False FALSE no No NO off Off OFF n N"

enum { VISITS_MAX = 50000, MERGE_DEPTH_MAX = 16, KEYS_MAX = 128 };

struct reader {
    struct rf_stack *stack;
    yaml_document_t document;
    unsigned visits; /* aliases can make a small file describe an endless one */
};

static json_t *convert(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *key, const char *at);

static const yaml_node_t *node_at(struct reader *reader, json_int_t index)
{
    reader->visits++;
    return yaml_document_get_node(&reader->document, (int)index);
}

static const char *scalar(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

static bool is_plain(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

static bool is_null(const yaml_node_t *node)
{
    return is_plain(node) && (!*scalar(node) || rf_stack_among(scalar(node), "~ null Null NULL"));
}

/* Adds the index of each value of a mapping, or of a list of mappings, to `members`. Follows merge keys (`<<`). */
static void collect(struct reader *reader, const yaml_node_t *node, json_t *members, unsigned depth)
{
    if (depth > MERGE_DEPTH_MAX)
        reader->visits = VISITS_MAX + 1;
    if (node->type == YAML_SEQUENCE_NODE)
        for (const yaml_node_item_t *item = node->data.sequence.items.top;
             item > node->data.sequence.items.start && reader->visits <= VISITS_MAX; item--)
            collect(reader, node_at(reader, item[-1]), members, depth + 1);
    for (int own = 0; node->type == YAML_MAPPING_NODE && own < 2; own++)
        for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
             pair < node->data.mapping.pairs.top && reader->visits <= VISITS_MAX; pair++) {
            const char *name = scalar(yaml_document_get_node(&reader->document, pair->key));
            if (!own && rf_same(name, "<<"))
                collect(reader, node_at(reader, pair->value), members, depth + 1);
            else if (own && !rf_same(name, "<<"))
                json_object_set_new(members, name, json_integer(pair->value));
            reader->visits += own * (1 + strlen(name) / 64);
        }
}

static json_t *wrong(struct reader *reader, const char *at, const char *expected)
{
    rf_stack_report(reader->stack->errors, "%s must be %s", at, expected);
    return NULL;
}

/* An unquoted number as Docker's YAML parser reads it, or NULL. */
static json_t *number(const char *text)
{
    rf_autofree char *digits = rf_replace(text, "_", ""), *octal = rf_replace(digits, "0o", "0");
    char *end;
    if (!*text || !strchr("+-.0123456789", *text) || !*digits)
        return NULL;
    errno = 0;
    const long long integer = strtoll(rf_starts_with(digits, "0o") ? octal : digits, &end, 0);
    if (!*end)
        return errno ? NULL : json_integer(integer);
    const double real = strtod(digits, &end);
    return *end || digits[strspn(digits, "+-.0123456789eE")] || !isfinite(real) ? NULL : json_real(real);
}

static json_t *text_of(struct reader *reader, const yaml_node_t *node, const char *at)
{
    struct rf_compose_variables *variables = reader->stack->variables;
    if (node->type != YAML_SCALAR_NODE)
        return wrong(reader, at, "a single value; put it in quotes if it contains \": \"");
    variables->malformed = false;
    rf_autofree char *template = rf_compose_template(variables, scalar(node));
    if (variables->malformed)
        rf_stack_report(reader->stack->errors, "%s has an invalid variable; write ${NAME}, or $$ for a dollar sign",
                        at);
    return json_string(template);
}

/* Docker converts a number or boolean that comes from a variable itself, except for a constant. */
static json_t *typed(struct reader *reader, json_t *template, const struct rf_stack_key *key, const char *at)
{
    const char *text = rf_stack_text(reader->stack, template);
    const bool boolean = key->kind == RF_STACK_BOOLEAN || key->detail, constant = key->kind == RF_STACK_CONSTANT;
    rf_autojson json_t *value = !boolean                            ? number(text)
                                : rf_stack_among(text, TRUE_WORDS)  ? json_true()
                                : rf_stack_among(text, FALSE_WORDS) ? json_false()
                                                                    : NULL;
    if (!rf_stack_known(text) && !constant)
        return json_incref(template);
    if (!value || (json_is_real(value) && key->kind != RF_STACK_RATIO))
        return wrong(reader, at, boolean ? "true or false" : "a number, such as 1");
    if (json_number_value(value) < 0 && !constant && !strstr(at, ".ulimits."))
        return wrong(reader, at, "0 or more");
    if (key->kind == RF_STACK_RATIO && json_number_value(value) > 1)
        return wrong(reader, at, "a ratio from 0 to 1");
    if (constant)
        rf_compose_fix(reader->stack->variables, json_string_value(template));
    return json_incref(!constant && strchr(json_string_value(template), '$') ? template : value);
}

static json_t *single(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *key, const char *at)
{
    rf_autojson json_t *template = text_of(reader, node, at);
    const char *text = rf_stack_text(reader->stack, template);
    if (!template)
        return NULL;
    if (key->kind >= RF_STACK_INTEGER && key->kind <= RF_STACK_CONSTANT)
        return typed(reader, template, key, at);
    if (key->kind == RF_STACK_DURATION && !rf_stack_matches(text, "^(0|(" DECIMAL "(ns|us|µs|ms|s|m|h))+)$"))
        return wrong(reader, at, "a duration with a unit, such as 30s or 1h30m");
    if (key->kind == RF_STACK_SIZE && !rf_stack_matches(text, "^" DECIMAL " ?([kKmMgGtTpP]([iI]?[bB])?|[bB])?$"))
        return wrong(reader, at, "a size, such as 512M");
    if (key->kind == RF_STACK_CPUS && *text &&
        (!rf_stack_matches(text, "^" DECIMAL "$") || (atof(text) > 0 && atof(text) < 0.001)))
        return wrong(reader, at, "a number of cores, such as 0.5");
    if (key->kind == RF_STACK_SUBNET && !rf_stack_matches(text, "^[0-9a-fA-F.:]+/[0-9]+$"))
        return wrong(reader, at, "a subnet, such as 10.30.0.0/24");
    if (key->kind == RF_STACK_CHOICE && *text && rf_stack_known(text) && !rf_stack_among(text, key->detail)) {
        rf_autofree char *choices = rf_replace(key->detail, " ", ", "), *expected = rf_format("one of %s", choices);
        return wrong(reader, at, expected);
    }
    if (key->kind == RF_STACK_VALUE && is_plain(node))
        return is_null(node) ? json_null() : number(scalar(node)) ?: RF_STEAL(template);
    return RF_STEAL(template);
}

static bool contains(const json_t *list, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), value))
            return true;
    return false;
}

static json_t *list(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *key, const char *at)
{
    const struct rf_stack_key text = {.kind = RF_STACK_TEXT};
    const struct rf_stack_key section = {.kind = key->detail ? RF_STACK_OPEN : RF_STACK_SECTION, .keys = key->keys};
    if (node->type == YAML_MAPPING_NODE)
        return wrong(reader, at, "a list");
    const bool one = node->type == YAML_SCALAR_NODE;
    const long count = one ? 1 : node->data.sequence.items.top - node->data.sequence.items.start;
    json_t *entries = json_array();
    for (long i = 0; i < count && reader->visits <= VISITS_MAX; i++) {
        const yaml_node_t *item = one ? node : node_at(reader, node->data.sequence.items.start[i]);
        const bool nested =
            key->kind == RF_STACK_ENTRIES &&
            (item->type == YAML_MAPPING_NODE || !rf_stack_among(key->name, "env_file ports volumes configs secrets"));
        rf_autofree char *place = rf_format("%s[%ld]", at, i);
        rf_autojson json_t *entry = convert(reader, item, nested ? &section : &text, place);
        if (entry && (key->kind == RF_STACK_WORDS || !contains(entries, entry)))
            json_array_append(entries, entry);
    }
    return entries;
}

static void unknown_key(struct reader *reader, const struct rf_stack_key *parent, const char *name, const char *at)
{
    const char *names[KEYS_MAX];
    size_t count = 0;
    for (; count < KEYS_MAX && parent->keys[count].name; count++)
        names[count] = parent->keys[count].name;
    const char *near = rf_suggest(name, names, count);
    rf_autofree char *remedy = near ? rf_format("did you mean `%s`?", near) : rf_strdup("remove it");
    rf_stack_report(parent->kind == RF_STACK_SECTION ? reader->stack->errors : reader->stack->warnings,
                    "Swarm does not know the key %s; %s", at, remedy);
}

static json_t *keyed(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *parent,
                     const char *name, const char *at)
{
    const struct rf_stack_key *key = parent->keys;
    while (key->name && !rf_same(key->name, name))
        key++;
    if (!key->name && !rf_starts_with(name, "x-"))
        unknown_key(reader, parent, name, at);
    return key->name && !is_null(node) ? convert(reader, node, key, at) : NULL;
}

/* One value of a mapping. NULL leaves it out. */
static json_t *member(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *parent,
                      const char *name, const char *at)
{
    struct rf_stack_key key = {.kind = RF_STACK_SECTION, .keys = parent->keys};
    if (parent->kind == RF_STACK_PAIRS || parent->kind == RF_STACK_OPTIONS) {
        key.kind = parent->kind == RF_STACK_OPTIONS && is_null(node) ? RF_STACK_TEXT : RF_STACK_VALUE;
        return *name ? convert(reader, node, &key, at) : wrong(reader, at, "given a name");
    }
    if (parent->kind != RF_STACK_NAMED && parent->kind != RF_STACK_LIMITS)
        return keyed(reader, node, parent, name, at);
    if (!rf_stack_matches(name, "^[a-zA-Z0-9._-]+$") && !rf_same(parent->name, "networks"))
        return wrong(reader, at, "named with letters, digits, `_` and `-`; a key cannot contain a variable");
    if (parent->kind == RF_STACK_LIMITS && node->type == YAML_SCALAR_NODE)
        key.kind = RF_STACK_INTEGER;
    return is_null(node) ? json_object() : convert(reader, node, &key, at);
}

static json_t *mapping(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *key, const char *at)
{
    if (node->type != YAML_MAPPING_NODE)
        return wrong(reader, at, "a mapping");
    rf_autojson json_t *members = json_object();
    json_t *object = json_object(), *index;
    const char *name;
    collect(reader, node, members, 0);
    json_object_foreach(members, name, index)
    {
        rf_autofree char *place = rf_format("%s%s%s", at, *at ? "." : "", name);
        json_t *value = member(reader, node_at(reader, json_integer_value(index)), key, name, place);
        if (value)
            json_object_set_new(object, name, value);
    }
    return object;
}

static json_t *convert(struct reader *reader, const yaml_node_t *node, const struct rf_stack_key *key, const char *at)
{
    const bool is_list = node->type == YAML_SEQUENCE_NODE, is_scalar = node->type == YAML_SCALAR_NODE;
    if (reader->visits > VISITS_MAX)
        return NULL;
    switch (key->kind) {
    case RF_STACK_WORDS:
        return is_scalar ? text_of(reader, node, at) : list(reader, node, key, at);
    case RF_STACK_TEXTS:
    case RF_STACK_ENTRIES:
        return list(reader, node, key, at);
    case RF_STACK_PAIRS:
        return is_list ? list(reader, node, key, at) : mapping(reader, node, key, at);
    case RF_STACK_NAMED:
        return is_list && key->detail ? list(reader, node, key, at) : mapping(reader, node, key, at);
    case RF_STACK_EXTERNAL:
        return is_scalar ? single(reader, node, &(struct rf_stack_key){.kind = RF_STACK_BOOLEAN}, at)
                         : mapping(reader, node, key, at);
    case RF_STACK_OPTIONS:
    case RF_STACK_SECTION:
    case RF_STACK_OPEN:
    case RF_STACK_LIMITS:
        return mapping(reader, node, key, at);
    case RF_STACK_IGNORED:
        rf_stack_report(reader->stack->warnings, "Swarm ignores %s%s; %s", strchr(at, '.') ? "" : "the top-level ", at,
                        key->detail);
        return NULL;
    case RF_STACK_REFUSED:
        rf_stack_report(reader->stack->errors, "Swarm does not support %s; %s", at, key->detail);
        return NULL;
    case RF_STACK_UNNEEDED:
        return NULL;
    default:
        return single(reader, node, key, at);
    }
}

bool rf_stack_read(struct rf_stack *stack, const char *text)
{
    struct reader reader = {.stack = stack};
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        abort(); /* out of memory, as in rf_alloc */
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    if (yaml_parser_load(&parser, &reader.document)) {
        const yaml_node_t *root = yaml_document_get_root_node(&reader.document);
        stack->file = root ? convert(&reader, root, &rf_stack_schema, "") : NULL;
        yaml_document_delete(&reader.document);
    }
    yaml_parser_delete(&parser);
    if (reader.visits > VISITS_MAX || stack->variables->too_large) {
        json_object_clear(stack->errors);
        rf_stack_report(stack->errors,
                        "its aliases or variables expand too far; remove those that refer to themselves");
        return false;
    }
    return stack->file != NULL;
}
