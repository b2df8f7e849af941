/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/compose_stack_parts.h"

#include <ctype.h>
#include <regex.h>
#include <string.h>

enum { MESSAGES_MAX = 50, MATCHED_MAX = 1024 };

void rf_stack_report(json_t *messages, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    rf_autofree char *text = rf_format_list(format, arguments);
    va_end(arguments);
    rf_autofree char *shown = rf_replace(text, RF_COMPOSE_UNKNOWN, "${...}");
    if (json_object_size(messages) < MESSAGES_MAX)
        json_object_set(messages, shown, json_true());
}

const char *rf_stack_text(struct rf_stack *stack, const json_t *value)
{
    const char *template = json_string_value(value);
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    rf_autofree char *key =
        json_is_integer(value) ? rf_format("%lld", json_integer_value(value)) : rf_strdup(template ?: "");
    if (!json_object_get(stack->texts, key)) {
        rf_autofree char *text = rf_compose_assumed(stack->variables, key);
        json_object_set_new(stack->texts, key, json_string(text));
    }
    return rf_json_field(stack->texts, key);
}

json_t *rf_stack_get(const json_t *object, const char *path)
{
    const size_t length = strcspn(path, ".");
    json_t *child = json_object_getn(object, path, length);
    return path[length] ? rf_stack_get(child, path + length + 1) : child;
}

const char *rf_stack_field(struct rf_stack *stack, const json_t *object, const char *path)
{
    return rf_stack_text(stack, rf_stack_get(object, path));
}

bool rf_stack_flag(struct rf_stack *stack, const json_t *object, const char *path)
{
    return rf_stack_among(rf_stack_field(stack, object, path), "true True TRUE yes Yes YES on On ON y Y");
}

void rf_stack_set(json_t *object, const char *path, json_t *value)
{
    const size_t length = strcspn(path, ".");
    if (!path[length]) {
        json_object_set_new(object, path, value);
        return;
    }
    if (!json_object_getn(object, path, length))
        json_object_setn_new(object, path, length, json_object());
    rf_stack_set(json_object_getn(object, path, length), path + length + 1, value);
}

void rf_stack_append(json_t *object, const char *path, json_t *value)
{
    if (!rf_stack_get(object, path))
        rf_stack_set(object, path, json_array());
    json_array_append_new(rf_stack_get(object, path), value);
}

json_t *rf_stack_literal(const char *text)
{
    rf_autofree char *template = rf_replace(text, "$", "$$");
    return json_string(template);
}

bool rf_stack_known(const char *text)
{
    return !strstr(text, RF_COMPOSE_UNKNOWN);
}

bool rf_stack_among(const char *word, const char *words)
{
    rf_autofree char *padded = rf_format(" %s ", word), *list = rf_format(" %s ", words);
    return !strchr(word, ' ') && strstr(list, padded);
}

bool rf_stack_matches(const char *text, const char *pattern)
{
    regex_t regex;
    if (!rf_stack_known(text))
        return true;
    if (regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB) != 0)
        abort(); /* the patterns are constants */
    const bool matches = strlen(text) <= MATCHED_MAX && regexec(&regex, text, 0, NULL, 0) == 0;
    regfree(&regex);
    return matches;
}

char *rf_stack_clean_path(const char *path)
{
    rf_autofree char *names = rf_strdup(path);
    rf_autojson json_t *kept = json_array();
    for (char *rest = names, *name; (name = strsep(&rest, "/"));) {
        const size_t count = json_array_size(kept);
        if (rf_same(name, "..") && count && !rf_same(json_string_value(json_array_get(kept, count - 1)), ".."))
            json_array_remove(kept, count - 1);
        else if (*name && !rf_same(name, ".") && !(rf_same(name, "..") && *path == '/'))
            json_array_append_new(kept, json_string(name));
    }
    rf_autofree char *joined = rf_json_join(kept, "/");
    return rf_format("%s%s", *path == '/' ? "/" : "", joined ?: "");
}

const char *rf_stack_supplied(const json_t *settings, const char *path)
{
    rf_autofree char *clean = rf_stack_clean_path(path);
    return rf_json_string(rf_json_find(json_object_get(settings, "files"), "path", clean), "text");
}

double rf_stack_bytes(const char *size)
{
    static const char units[] = "kmgtp";
    char *end;
    const double number = strtod(size, &end);
    end += *end == ' ';
    const char *unit = *end ? strchr(units, tolower((unsigned char)*end)) : NULL;
    return unit ? number * (double)(1ULL << 10 * (unit - units + 1)) : number;
}

bool rf_stack_is_external(struct rf_stack *stack, const json_t *definition)
{
    return json_is_object(json_object_get(definition, "external")) || rf_stack_flag(stack, definition, "external");
}

char *rf_stack_name(struct rf_stack *stack, const char *key, const json_t *definition)
{
    const char *name =
        rf_stack_text(stack, json_object_get(definition, "name") ?: rf_stack_get(definition, "external.name"));
    return *name ? rf_strdup(name) : rf_format("%s%s", rf_stack_is_external(stack, definition) ? "" : "app_", key);
}

bool rf_stack_within(const char *path, const char *directory)
{
    const size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && (!path[length] || path[length] == '/');
}
