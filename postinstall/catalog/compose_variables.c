/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/compose_variables.h"

#include "base/core/json.h"
#include "base/core/memory.h"

#include <ctype.h>
#include <string.h>

#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

enum { NESTING_MAX = 8, BYTES_MAX = 4 << 20 };

static bool begins_name(const char *text)
{
    return isalpha((unsigned char)*text) || *text == '_';
}

/* Moves behind the next placeholder of a template, and returns it. At the end, returns NULL. */
static json_t *next_placeholder(const struct rf_compose_variables *variables, const char **at)
{
    for (const char *dollar; (dollar = strchr(*at, '$')) && dollar[1];) {
        *at = dollar + 2;
        json_t *found = dollar[1] == '{' ? json_object_getn(variables->placeholders, *at, strcspn(*at, "}")) : NULL;
        if (found)
            return found;
    }
    return NULL;
}

char *rf_compose_assumed(const struct rf_compose_variables *variables, const char *template)
{
    char *result = NULL;
    size_t size = 0;
    for (const char *at = template; *at && size < BYTES_MAX;) {
        const size_t length = strcspn(at, "$");
        rf_append_at(&result, &size, "%.*s", (int)length, at);
        at += length;
        if (*at && at[1] == '{') {
            const json_t *placeholder = next_placeholder(variables, &at);
            rf_append_at(&result, &size, "%s", rf_json_string(placeholder, "default") ?: RF_COMPOSE_UNKNOWN);
            at = strchrnul(at, '}');
            at += *at == '}';
        } else if (*at) {
            rf_append_at(&result, &size, "$");
            at += 1 + (at[1] == '$');
        }
    }
    return result ?: rf_strdup("");
}

void rf_compose_fix(struct rf_compose_variables *variables, const char *template)
{
    for (json_t *placeholder; (placeholder = next_placeholder(variables, &template));)
        json_object_set(placeholder, "fixed", json_true());
}

void rf_compose_unset(const struct rf_compose_variables *variables, const char *template, json_t *names)
{
    for (const json_t *placeholder; (placeholder = next_placeholder(variables, &template));)
        if (!json_object_get(placeholder, "default") && !rf_json_true(placeholder, "password"))
            json_object_set(names, rf_json_string(placeholder, "name"), json_true());
}

json_t *rf_compose_needed(const struct rf_compose_variables *variables, const char *template)
{
    json_t *needed = json_object(), *placeholder;
    const char *key;
    json_object_foreach(variables->placeholders, key, placeholder)
    {
        if (rf_json_true(placeholder, "fixed"))
            json_object_set(needed, key, placeholder);
    }
    while ((placeholder = next_placeholder(variables, &template)))
        json_object_setn(needed, template, strcspn(template, "}"), placeholder);
    return needed;
}

/* Takes `meaning`. Equal meanings share a placeholder. */
static char *placeholder_for(struct rf_compose_variables *variables, json_t *meaning)
{
    rf_autojson json_t *owned = meaning;
    rf_autofree char *identity = json_dumps(owned, JSON_COMPACT);
    const json_int_t next = (json_int_t)json_object_size(variables->placeholders) + 1;
    const json_int_t index = rf_json_integer(variables->indexes, identity, next);
    rf_autofree char *key = rf_format("RF_%lld", index);
    if (index == next) {
        json_object_set_new(variables->indexes, identity, json_integer(index));
        json_object_set(variables->placeholders, key, owned);
    }
    return rf_format("${%s}", key);
}

/* The guest's value of `name`, or else that of `template`. `former` may be NULL. */
static char *overridable(struct rf_compose_variables *variables, const char *name, const char *template,
                         const char *former)
{
    rf_autofree char *value = rf_compose_assumed(variables, template);
    variables->bytes += strlen(value);
    if (strstr(value, RF_COMPOSE_UNKNOWN))
        return rf_strdup(template);
    json_t *meaning = json_pack("{s:s,s:o}", "name", name, "default", json_string(value) ?: json_string(""));
    if (former && !rf_same(former, value))
        json_object_set_new(meaning, "former", json_string(former));
    return placeholder_for(variables, meaning);
}

static char *expand(struct rf_compose_variables *variables, const char *text, unsigned depth);

/* As in Docker's stacks, a default keeps its dollar signs, unless it refers to a variable. */
static char *operand(struct rf_compose_variables *variables, const char *text, unsigned depth)
{
    const bool nested = strstr(text, "${") || (*text == '$' && begins_name(text + 1));
    variables->malformed |= nested && depth >= NESTING_MAX;
    return nested && depth < NESTING_MAX ? expand(variables, text, depth + 1) : rf_replace(text, "$", "$$");
}

/* The template of a variable that the profile or the guest's environment defines, or NULL. */
static char *defined(struct rf_compose_variables *variables, const char *name)
{
    const char *value = rf_json_string(json_object_get(variables->settings, "variables"), name);
    if (rf_json_contains(json_object_get(variables->settings, "passwords"), name))
        return placeholder_for(variables, json_pack("{s:s,s:b}", "name", name, "password", true));
    value = value ?: rf_same(name, "HOME") ? "/root" : rf_same(name, "PATH") ? "/usr/sbin:/usr/bin" : NULL;
    return value ? rf_replace(value, "$", "$$") : NULL;
}

static char *without_value(struct rf_compose_variables *variables, const char *name)
{
    const char *value = rf_same(name, "PWD") ? "." : rf_same(name, "COMPOSE_PROJECT_NAME") ? "app" : NULL;
    return value ? overridable(variables, name, value, NULL)
                 : placeholder_for(variables, json_pack("{s:s}", "name", name));
}

/* `expression` is NAME, followed by an optional operator such as ":-" and its operand. */
static char *substitute(struct rf_compose_variables *variables, const char *expression, unsigned depth)
{
    const size_t length = strspn(expression, NAME_LETTERS);
    rf_autofree char *name = rf_format("%.*s", (int)length, expression), *own = defined(variables, name);
    const char *value = own ?: rf_json_string(variables->dotenv, name);
    const bool strict = expression[length] == ':', set = value && (*value || !strict);
    const char *operation = expression + length + strict;
    variables->malformed |= *operation ? !strchr("-+?", *operation) : strict;
    if (*operation == '+')
        return set ? operand(variables, operation + 1, depth) : rf_strdup("");
    if (set)
        return own ? RF_STEAL(own) : overridable(variables, name, value, *operation == '-' ? operation + 1 : NULL);
    if (*operation != '-')
        return without_value(variables, name);
    rf_autofree char *fallback = operand(variables, operation + 1, depth);
    return own ? RF_STEAL(fallback) : overridable(variables, name, fallback, NULL);
}

/* Only `${` opens a level, so `${A:-{}` ends at its first closing brace. */
static size_t until_closing_brace(const char *text)
{
    size_t at = 0;
    for (int open = 1; text[at] && (open += (text[at] == '$' && text[at + 1] == '{') - (text[at] == '}')) > 0;)
        at++;
    return at;
}

static char *expand(struct rf_compose_variables *variables, const char *text, unsigned depth)
{
    char *result = NULL;
    size_t size = 0;
    while (*text && !(variables->too_large |= variables->bytes > BYTES_MAX)) {
        const bool braced = text[0] == '$' && text[1] == '{';
        const char *name = text + 1 + braced;
        const bool variable = *text == '$' && begins_name(name);
        const size_t length = !variable ? strcspn(text, "$") ?: 1
                              : braced  ? until_closing_brace(name)
                                        : strspn(name, NAME_LETTERS);
        rf_autofree char *piece = rf_format("%.*s", (int)length, variable ? name : text);
        rf_autofree char *value = variable ? substitute(variables, piece, depth) : rf_replace(piece, "$", "$$");
        variables->malformed |= braced && (!variable || !name[length]);
        variables->bytes += strlen(value) + 1;
        rf_append_at(&result, &size, "%s", value);
        text = variable ? name + length + (braced && name[length]) : text + length + rf_starts_with(text, "$$");
    }
    return result ?: rf_strdup("");
}

char *rf_compose_template(struct rf_compose_variables *variables, const char *text)
{
    return expand(variables, text, 0);
}

/* Reads a value in quotes, which may span lines, and moves behind it. */
static char *quoted_value(const char **at)
{
    const char quote = *(*at)++;
    char *value = NULL;
    size_t size = 0;
    for (; **at && **at != quote; ++*at) {
        const char *escape = **at == '\\' && (*at)[1] ? strchr(quote == '"' ? "nrt\\\"$" : "'", (*at)[1]) : NULL;
        *at += escape != NULL;
        const char letter = !escape          ? **at
                            : *escape == 'n' ? '\n'
                            : *escape == 'r' ? '\r'
                            : *escape == 't' ? '\t'
                                             : **at;
        rf_append_at(&value, &size, "%c%s", letter, letter == '$' && (escape || quote == '\'') ? "$" : "");
    }
    return value ?: rf_strdup("");
}

static char *plain_value(const char *at)
{
    char *value = rf_format("%.*s", (int)strcspn(at, "\r\n"), at);
    char *end = strstr(value, " #") ?: value + strlen(value);
    while (end > value && isblank((unsigned char)end[-1]))
        end--;
    *end = '\0';
    return value;
}

/* Compose's format: optional `export`, quotes, comments, and references to earlier variables. */
static void read_dotenv(struct rf_compose_variables *variables, const char *at)
{
    at += rf_starts_with(at, "\xEF\xBB\xBF") ? 3 : 0;
    for (; *(at += strspn(at, " \t\r\n")); at = strchrnul(at, '\n')) {
        at += rf_starts_with(at, "export ") ? strlen("export") + strspn(at + strlen("export"), " ") : 0;
        const char *name = at;
        const size_t length = strspn(name, NAME_LETTERS);
        at += length + strspn(name + length, " \t");
        if (!length || (*at != '=' && *at != ':'))
            continue;
        at += 1 + strspn(at + 1, " \t");
        rf_autofree char *value = *at == '"' || *at == '\'' ? quoted_value(&at) : plain_value(at);
        rf_autofree char *template = expand(variables, value, 0);
        json_object_setn_new(variables->dotenv, name, length, json_string(template));
    }
    variables->malformed = false;
}

struct rf_compose_variables *rf_compose_variables_new(const json_t *settings, const char *dotenv)
{
    struct rf_compose_variables *variables = rf_alloc(sizeof(*variables));
    *variables = (struct rf_compose_variables){
        .settings = settings, .dotenv = json_object(), .placeholders = json_object(), .indexes = json_object()};
    read_dotenv(variables, dotenv);
    return variables;
}

void rf_compose_variables_free(struct rf_compose_variables *variables)
{
    if (!variables)
        return;
    json_decref(variables->dotenv);
    json_decref(variables->placeholders);
    json_decref(variables->indexes);
    free(variables);
}
