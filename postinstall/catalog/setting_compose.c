/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Types of settings for containers: a compose file, a list of its variables, and the path of a URL. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/compose_stack.h"
#include "postinstall/catalog/setting_list.h"

#include <ctype.h>
#include <string.h>
#include <yaml.h>

enum { COMPOSE_MAX = 64 << 10, COMPOSE_DEPTH_MAX = 64, VARIABLE_MAX = 64, URL_PATH_MAX = 1024 };

static bool has_services(yaml_document_t *document)
{
    const yaml_node_t *root = yaml_document_get_root_node(document);
    if (!root || root->type != YAML_MAPPING_NODE)
        return false;
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start; pair < root->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(document, pair->key);
        if (key->type == YAML_SCALAR_NODE && strcmp((const char *)key->data.scalar.value, "services") == 0)
            return yaml_document_get_node(document, pair->value)->type == YAML_MAPPING_NODE;
    }
    return false;
}

/* libyaml's time grows with the square of the depth, so this stops at the limit. Syntax errors are left to the load. */
static bool too_deep(const char *text)
{
    yaml_parser_t parser;
    yaml_event_t event;
    int depth = 0;
    if (!yaml_parser_initialize(&parser))
        abort(); /* out of memory, as in rf_alloc */
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    for (bool more = true; more && depth <= COMPOSE_DEPTH_MAX && yaml_parser_parse(&parser, &event);) {
        depth += event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT;
        depth -= event.type == YAML_MAPPING_END_EVENT || event.type == YAML_SEQUENCE_END_EVENT;
        more = event.type != YAML_DOCUMENT_END_EVENT && event.type != YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    return depth > COMPOSE_DEPTH_MAX;
}

/* By libyaml itself, because the profile's reader is stricter than compose. The guest checks the rest. */
static char *compose_mistake(const char *text)
{
    yaml_parser_t parser;
    yaml_document_t document;
    char *mistake = NULL;
    if (too_deep(text))
        return rf_format("nests lists and mappings more than %d levels deep", COMPOSE_DEPTH_MAX);
    if (!yaml_parser_initialize(&parser))
        abort(); /* out of memory, as in rf_alloc */
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    if (yaml_parser_load(&parser, &document)) {
        if (!has_services(&document))
            mistake = rf_strdup("has no `services`; paste the compose file's text, indented below `compose: |`");
        yaml_document_delete(&document);
    } else {
        mistake = rf_format("line %zu of the compose file is not valid YAML: %s", parser.problem_mark.line + 1,
                            parser.problem ? parser.problem : "unknown error");
    }
    yaml_parser_delete(&parser);
    return mistake;
}

/* No message quotes the value, which may hold a password. */
static void check_compose(const struct rf_setting_check *check, const json_t *value)
{
    if (!json_is_string(value)) {
        check->problem(check->data, "", "is not a text; write `compose: |` and indent the compose file below it");
        return;
    }
    rf_autofree char *mistake = json_string_length(value) > COMPOSE_MAX ? rf_strdup("is larger than 64 KiB")
                                                                        : compose_mistake(json_string_value(value));
    if (mistake)
        check->problem(check->data, "", mistake);
}

static json_t *read_verbatim(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    return json_deep_copy(value);
}

const struct rf_setting_type rf_setting_compose = {
    .name = "compose",
    .check = check_compose,
    .read = read_verbatim,
    .spellings = "services",
};

static void check_stack(const struct rf_setting_check *check, const json_t *value)
{
    const char *text = json_string_value(value);
    const bool bounded = text && json_string_length(value) <= COMPOSE_MAX && !too_deep(text);
    rf_autojson json_t *mistakes = bounded ? rf_stack_mistakes(text) : NULL;
    check_compose(check, value);
    for (size_t i = 0; i < json_array_size(mistakes); i++)
        check->problem(check->data, "", json_string_value(json_array_get(mistakes, i)));
}

const struct rf_setting_type rf_setting_stack = {
    .name = "stack",
    .check = check_stack,
    .read = read_verbatim,
    .spellings = "services",
};

static const char *wrong_variable(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || !isupper((unsigned char)*text) || strlen(text) > VARIABLE_MAX ||
        text[strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")])
        return "is not a variable name of capital letters, digits and underscores";
    const bool reserved = strcmp(text, "PATH") == 0 || strcmp(text, "HOME") == 0 || rf_starts_with(text, "DOCKER_") ||
                          rf_starts_with(text, "COMPOSE_");
    return reserved ? "is a variable that compose itself reads" : NULL;
}

static const struct rf_setting_type variable = {
    .example = "DB_PASSWORD",
    .wrong = wrong_variable,
    .spellings = "^[A-Z][A-Z0-9_]*$",
};

static void check_variables(const struct rf_setting_check *check, const json_t *value)
{
    if (rf_setting_is_list(check, value, rf_setting_variables.example))
        rf_setting_check_entries(check, "", value, &variable);
}

static json_t *read_variables(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    return rf_setting_read_entries(&variable, value);
}

static json_t *variables_schema(const struct rf_recipe_setting *setting)
{
    (void)setting;
    return rf_setting_list_schema(rf_setting_text_schema(&variable));
}

const struct rf_setting_type rf_setting_variables = {
    .name = "variables",
    .example = "[DB_PASSWORD]",
    .check = check_variables,
    .read = read_variables,
    .schema = variables_schema,
};

static const char *wrong_url_path(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || *text != '/' || strlen(text) > URL_PATH_MAX)
        return "is not a path that begins with a slash";
    for (; *text; text++)
        if (*text <= ' ' || *text > '~' || *text == '#')
            return "contains a character that a URL must percent-encode";
    return NULL;
}

const struct rf_setting_type rf_setting_url_path = {
    .name = "url_path",
    .example = "/health",
    .wrong = wrong_url_path,
    .spellings = "^/[!\"$-~]*$",
};
