/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fields that are text: by pattern, or one of a few words. */
#include "base/core/memory.h"
#include "profiles/schema/type.h"
#include "profiles/schema/unsupported.h"
#include "profiles/yaml/suggest.h"
#include "profiles/yaml/text.h"

#include <string.h>

void rf_release_text(const struct rf_field *field, void *object)
{
    char **target = RF_TARGET(field, object);
    free(*target);
    *target = NULL;
}

char *rf_take_text(const struct rf_place *place, const rf_node *node)
{
    const struct rf_pattern *pattern = place->field->pattern;
    /* The first line of a PuTTY private key reads as a mapping. */
    rf_autofree char *wrong = node->kind == RF_NODE_MAP && node->count && pattern->secret && pattern->mistake
                                  ? pattern->mistake(node->children[0].key)
                                  : NULL;
    const char *text = wrong ? NULL : rf_scalar(place, node);
    char *value = text ? rf_pattern_read(pattern, text, &wrong) : NULL;
    rf_autofree char *deprecated = value && pattern->deprecated ? pattern->deprecated(value) : NULL;
    if (wrong)
        rf_place_problem(place, node, "%s", wrong);
    if (deprecated)
        rf_place_deprecated(place, node, deprecated);
    return value;
}

static void parse_text(const struct rf_place *place, const rf_node *node)
{
    *(char **)RF_TARGET(place->field, place->object) = rf_take_text(place, node);
}

static json_t *schema_text(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    return rf_schema_pattern(field->pattern);
}

static char *describe_text(const struct rf_field *field)
{
    return rf_strdup(field->pattern->name);
}

const struct rf_type rf_type_text = {"text", parse_text, rf_release_text, schema_text, describe_text};

static char *choices_text(const struct rf_field *field)
{
    char *text = rf_strdup("");
    for (const struct rf_choice *choice = field->choices; choice->name; choice++)
        rf_append(&text, "%s`%s`", choice == field->choices ? "" : choice[1].name ? ", " : " or ", choice->name);
    return text;
}

static const char *suggest_choice(const struct rf_field *field, const char *text)
{
    size_t count = 0;
    rf_autofree const char **names = NULL;
    for (const struct rf_choice *choice = field->choices; choice->name; choice++)
        *(const char **)rf_array_add(&names, &count, sizeof(*names)) = choice->name;
    return rf_suggest_choice(text, names, count);
}

static const struct rf_choice *find_choice(const struct rf_choice *choices, const char *text)
{
    for (; choices && choices->name; choices++)
        if (rf_spell_is_choice(text, choices->name))
            return choices;
    return NULL;
}

/* The choice that is written there, or NULL with a problem. */
static const struct rf_choice *take_choice(const struct rf_place *place, const rf_node *node)
{
    if (rf_unsupported_value(place, node))
        return NULL;
    const char *text = rf_scalar(place, node);
    if (!text)
        return NULL;
    const struct rf_choice *found =
        find_choice(place->field->choices, text) ?: find_choice(place->field->aliases, text);
    if (found)
        return found;
    rf_autofree char *shown = rf_shown(text);
    rf_autofree char *choices = choices_text(place->field);
    const char *meant = suggest_choice(place->field, text);
    if (meant)
        rf_place_problem(place, node, "unknown value \"%s\"; did you mean `%s`?", shown, meant);
    else if (!rf_unsupported_any(place, node))
        rf_place_problem(place, node, "unknown value \"%s\"; write %s", shown, choices);
    return NULL;
}

static void parse_word(const struct rf_place *place, const rf_node *node)
{
    const struct rf_choice *choice = take_choice(place, node);
    *(char **)RF_TARGET(place->field, place->object) = choice ? rf_strdup(choice->name) : NULL;
}

static void parse_choice(const struct rf_place *place, const rf_node *node)
{
    const struct rf_choice *choice = take_choice(place, node);
    *(int *)RF_TARGET(place->field, place->object) = choice ? choice->value : 0;
}

static json_t *schema_choices(const struct rf_table *table, const struct rf_field *field)
{
    (void)table;
    rf_autojson json_t *names = json_array();
    for (const struct rf_choice *choice = field->choices; choice->name; choice++)
        json_array_append_new(names, json_string(choice->name));
    json_t *schema = rf_schema_choices(names);
    json_array_clear(names);
    for (const struct rf_choice *alias = field->aliases; alias && alias->name; alias++)
        json_array_append_new(names, json_string(alias->name));
    rf_autojson json_t *aliases = field->aliases ? rf_schema_choices(names) : NULL;
    if (aliases) /* only their pattern, so that editors do not offer them */
        json_array_append(json_object_get(schema, "anyOf"), json_array_get(json_object_get(aliases, "anyOf"), 1));
    return schema;
}

const struct rf_type rf_type_word = {"word", parse_word, rf_release_text, schema_choices, choices_text};
const struct rf_type rf_type_choice = {"choice", parse_choice, NULL, schema_choices, choices_text};
