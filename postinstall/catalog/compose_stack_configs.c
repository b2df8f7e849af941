/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A stack's configs, secrets and environment files, and the settings that supply them. */
#include "postinstall/catalog/compose_stack_parts.h"

#include <ctype.h>
#include <string.h>

#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

static bool is_password(const struct rf_stack *stack, const char *name)
{
    return rf_json_contains(json_object_get(stack->settings, "passwords"), name);
}

/* The password that can supply a secret: DB_PASSWORD for db-password. The caller frees it. */
static char *password_for(const char *secret)
{
    char *name = rf_strdup(secret);
    for (char *at = name; *at; at++)
        *at = isalnum((unsigned char)*at) ? (char)toupper((unsigned char)*at) : '_';
    return name;
}

/* The file's text; NULL if it is missing, or if only the guest has it. */
static const char *require_file(struct rf_stack *stack, const char *path, const char *alternative)
{
    const char *text = rf_stack_supplied(stack->settings, path);
    rf_autofree char *clean = rf_stack_clean_path(path);
    if (*path == '/')
        rf_stack_report(stack->warnings, "the file %s must exist in the manager; create it there, or use `files`",
                        path);
    else if (!text && rf_stack_known(path) && !rf_same(clean, "compose.yaml"))
        rf_stack_report(stack->errors, "the file %s is missing; add it to `files`%s", clean, alternative);
    return text;
}

static void check_env_line(struct rf_stack *stack, const char *path, const char *line)
{
    const char *value = strchrnul(line, '=');
    if (value == line || strcspn(line, " \t") < (size_t)(value - line))
        rf_stack_report(stack->errors, "the env_file %s has a line that is not NAME=VALUE; remove `export` and spaces",
                        path);
    if (*value && (value[1] == '"' || value[1] == '\''))
        rf_stack_report(stack->warnings, "Swarm keeps the quotes in the env_file %s; remove them", path);
    for (const char *at = value; (at = strchr(at, '$'));) {
        at += 1 + (at[1] == '{');
        rf_autofree char *name = rf_format("%.*s", (int)strspn(at, NAME_LETTERS), at);
        const bool of_profile =
            is_password(stack, name) || json_object_get(json_object_get(stack->settings, "variables"), name);
        if (of_profile || at[-1] == '{' || json_object_get(stack->variables->dotenv, name))
            rf_stack_report(of_profile ? stack->errors : stack->warnings,
                            "Swarm does not substitute %s in the env_file %s; use `environment`", name, path);
    }
}

static void translate_env_files(struct rf_stack *stack, json_t *service)
{
    rf_autojson json_t *kept = json_array();
    json_t *entry;
    size_t i;
    json_array_foreach(json_object_get(service, "env_file"), i, entry)
    {
        json_t *template = json_is_object(entry) ? json_object_get(entry, "path") : entry;
        const char *path = rf_stack_text(stack, template);
        if (json_object_get(entry, "required") && !rf_stack_flag(stack, entry, "required") &&
            !rf_stack_supplied(stack->settings, path))
            continue;
        rf_autofree char *lines = rf_strdup(require_file(stack, path, ""));
        for (char *rest = lines, *line; (line = strsep(&rest, "\r\n"));)
            if (*(line += strspn(line, " \t")) && *line != '#' && !rf_starts_with(line, "\xEF\xBB\xBF#"))
                check_env_line(stack, path, line);
        json_array_append(kept, template);
    }
    if (json_object_get(service, "env_file"))
        json_object_set(service, "env_file", kept);
}

static void check_file(struct rf_stack *stack, const char *kind, const char *key, const json_t *definition,
                       const char *alternative)
{
    const char *path = rf_stack_field(stack, definition, "file");
    if (!*path)
        rf_stack_report(stack->errors, "%s.%s has no source; give it a `file`", kind, key);
    else if (rf_same(require_file(stack, path, alternative), ""))
        rf_stack_report(stack->errors, "the file %s is empty, which Swarm refuses; add a comment or a line break",
                        path);
}

static void translate_config(struct rf_stack *stack, const char *key, json_t *config, bool used)
{
    const json_t *content = json_object_get(config, "content");
    const char *text = rf_stack_text(stack, content);
    if (content && (!*text || !rf_stack_known(text))) {
        rf_stack_report(stack->errors,
                        "configs.%s.content is empty, or has a password or a variable without a value; "
                        "correct it, or use a secret",
                        key);
    } else if (content) {
        rf_compose_fix(stack->variables, json_string_value(content));
        json_object_set_new(stack->contents, key, json_string(text));
        json_object_del(config, "content");
    } else if (!rf_stack_is_external(stack, config)) {
        check_file(stack, "configs", key, config, "");
    } else if (used) {
        rf_stack_report(stack->warnings,
                        "the external config %s must exist in the manager; create it with `docker config "
                        "create`, or give it a `file`",
                        key);
    }
}

static void translate_secret(struct rf_stack *stack, const char *key, json_t *secret, bool used)
{
    const char *variable = rf_stack_field(stack, secret, "environment"), *path = rf_stack_field(stack, secret, "file");
    rf_autofree char *password = *variable ? rf_strdup(variable) : password_for(key);
    rf_autofree char *alternative = rf_format(", or %s to `passwords`", password);
    const bool has_file = *path == '/' || !rf_stack_known(path) || rf_stack_supplied(stack->settings, path);
    if (json_object_get(secret, "driver"))
        return;
    if (*path && has_file && is_password(stack, key)) {
        rf_stack_report(stack->errors, "the secret %s is both a file and a password; rename one", key);
    } else if (!rf_stack_is_external(stack, secret) && !*variable && (has_file || !is_password(stack, password))) {
        check_file(stack, "secrets", key, secret, alternative);
    } else {
        if (!rf_stack_is_external(stack, secret)) {
            json_object_clear(secret);
            json_object_set(secret, "external", json_true());
        }
        json_object_set_new(stack->secrets, key, json_string(password));
        if (used && !is_password(stack, password))
            rf_stack_report(stack->warnings, "the secret %s has no value; add %s to `passwords`", key, password);
    }
}

/* Adds the configs or secrets that the service uses to the set `used`. */
static void check_references(struct rf_stack *stack, const char *name, const json_t *service, const char *kind,
                             json_t *used)
{
    const bool secrets = rf_same(kind, "secrets");
    rf_autojson json_t *targets = json_object();
    json_t *entry;
    size_t i;
    json_array_foreach(json_object_get(service, kind), i, entry)
    {
        const char *key = rf_stack_text(stack, json_is_object(entry) ? json_object_get(entry, "source") : entry);
        const char *target = *rf_stack_field(stack, entry, "target") ? rf_stack_field(stack, entry, "target") : key;
        if (!rf_stack_known(key))
            continue;
        if (json_object_get(targets, target))
            rf_stack_report(stack->errors, "service %s has two %s at %s; remove one", name, kind, target);
        json_object_set(targets, target, json_true());
        json_object_set(used, key, json_true());
        if (json_object_get(json_object_get(stack->file, kind), key))
            continue;
        if (!secrets || !rf_stack_matches(key, "^[a-zA-Z0-9._-]+$")) {
            rf_stack_report(stack->errors, "`%s` does not define %s, which service %s uses; add it", kind, key, name);
            continue;
        }
        if (!json_object_get(stack->file, kind))
            json_object_set_new(stack->file, kind, json_object());
        json_object_set_new(json_object_get(stack->file, kind), key, json_pack("{s:b}", "external", true));
    }
}

/* Docker refuses an external object with two names, or an external volume with options. */
static void check_externals(struct rf_stack *stack, const char *kind)
{
    const char *key;
    json_t *definition;
    json_object_foreach(json_object_get(stack->file, kind), key, definition)
    {
        const bool has_options = json_object_get(definition, "driver") || json_object_get(definition, "labels") ||
                                 json_object_get(definition, "driver_opts");
        if (rf_stack_get(definition, "external.name") && json_object_get(definition, "name"))
            rf_stack_report(stack->errors, "%s.%s has two names; remove `external.name`", kind, key);
        else if (json_is_object(json_object_get(definition, "external")) && !rf_stack_get(definition, "external.name"))
            json_object_set(definition, "external", json_true());
        if (rf_same(kind, "volumes") && has_options && rf_stack_is_external(stack, definition))
            rf_stack_report(stack->errors,
                            "volumes.%s is external, so it cannot have a driver or labels; remove `external`", key);
    }
}

void rf_stack_configs(struct rf_stack *stack)
{
    static const char *const kinds[] = {"networks", "volumes", "configs", "secrets"};
    rf_autojson json_t *configs = json_object(), *secrets = json_object();
    json_t *value;
    const char *name;
    for (size_t i = 0; i < RF_COUNT(kinds); i++)
        check_externals(stack, kinds[i]);
    json_object_foreach(json_object_get(stack->file, "services"), name, value)
    {
        translate_env_files(stack, value);
        check_references(stack, name, value, "configs", configs);
        check_references(stack, name, value, "secrets", secrets);
    }
    json_object_foreach(json_object_get(stack->file, "configs"), name, value)
    {
        translate_config(stack, name, value, json_object_get(configs, name));
    }
    json_object_foreach(json_object_get(stack->file, "secrets"), name, value)
    {
        translate_secret(stack, name, value, json_object_get(secrets, name));
    }
}
