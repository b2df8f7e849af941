/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/redact_profile.h"

#include "base/core/memory.h"
#include "installer/status/redact.h"
#include "profiles/schema/schema.h"
#include "profiles/values/sshkey.h"
#include "profiles/yaml/emit.h"
#include "profiles/yaml/yaml.h"

#include <fnmatch.h>
#include <string.h>

/* Settings are free text, and an own recipe may have any, so only these are shown. */
#define PUBLIC_SETTINGS                                                                                                \
    "@(host|port|realm|domain|name|group|groups|units|read|write|admins|language|phone_region|country_code|folder|"    \
    "health|health_path|seconds|format|firmware|drivers|uuid|nic_name|clock|passwords|password_length|"                \
    "password_history|lockout|disk|*_days|*_disk|*_gb|*_mib)"
#define PRIVATE_SETTINGS "@(variables|files|env*)" /* with everything below them */
#define SECRET_KEYS "*@(pass|pw|secret|token|key|credential|licen[cs]e)*"

enum { TOKEN_MIN = 16 };

static bool matches(const char *pattern, const char *text)
{
    return text && fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

static void set_text(rf_node *node, char *text)
{
    rf_free_secret(node->text);
    node->text = text;
    node->plain = false;
}

/* Ordinary values, such as "warning", are all over the logs, and must stay there. */
static bool looks_secret(const rf_node *node)
{
    return (node->key && fnmatch(SECRET_KEYS, node->key, FNM_EXTMATCH | FNM_CASEFOLD) == 0) ||
           (strlen(node->text) >= TOKEN_MIN && matches("+([A-Za-z0-9+=_-])", node->text) &&
            strpbrk(node->text, "0123456789"));
}

static void hide(rf_node *node, json_t *secrets)
{
    for (size_t i = 0; i < node->count; i++)
        hide(&node->children[i], secrets);
    if (node->kind != RF_NODE_TEXT || rf_node_empty(node) || matches("@(true|false)", node->text))
        return;
    if (looks_secret(node))
        rf_redact_add(secrets, node->text);
    set_text(node, rf_strdup(RF_HIDDEN));
}

static void redact_setting(rf_node *node, const char *key, json_t *secrets)
{
    if (matches(PRIVATE_SETTINGS, key) || (node->kind == RF_NODE_TEXT && !matches(PUBLIC_SETTINGS, key))) {
        hide(node, secrets);
        return;
    }
    for (size_t i = 0; i < node->count; i++)
        redact_setting(&node->children[i], node->children[i].key ?: key, secrets);
}

/* A URL keeps its host here, and loses the rest in rf_redact. */
static void redact_sensitive(rf_node *node, json_t *secrets)
{
    for (size_t i = 0; i < node->count; i++)
        redact_sensitive(&node->children[i], secrets);
    if (node->kind != RF_NODE_TEXT)
        return;
    const bool webhook = matches("name", node->key) && matches("+([a-z0-9-])", node->text) && !looks_secret(node);
    char *fingerprint = rf_ssh_key_fingerprint(node->text);
    if (fingerprint)
        set_text(node, fingerprint);
    else if (!webhook && !matches("+([a-z0-9:])://+([![:space:]\"'\\\\])", node->text))
        hide(node, secrets);
}

static const struct rf_field *field_named(const struct rf_table *table, const struct rf_field *group, const char *key)
{
    for (const struct rf_field *field = rf_field_next(table, group, NULL); field && key;
         field = rf_field_next(table, group, field))
        if (strcmp(rf_field_key(field), key) == 0)
            return field;
    return NULL;
}

static void redact_map(rf_node *map, const struct rf_table *table, const struct rf_field *group, json_t *secrets)
{
    if (map->kind != RF_NODE_MAP) {
        hide(map, secrets);
        return;
    }
    for (size_t i = 0; i < map->count; i++) {
        rf_node *node = &map->children[i];
        const struct rf_field *field = field_named(table, group, node->key);
        if (!field || (field->element && node->kind != RF_NODE_LIST))
            hide(node, secrets);
        else if (field->type == &rf_type_group || (field->type == &rf_type_switch && node->kind == RF_NODE_MAP))
            redact_map(node, table, field, secrets);
        else if (field->type == &rf_type_free)
            redact_setting(node, NULL, secrets);
        else if (field->pattern && field->pattern->secret)
            redact_sensitive(node, secrets);
        for (size_t n = 0; field && field->element && node->kind == RF_NODE_LIST && n < node->count; n++)
            redact_map(&node->children[n], field->element, NULL, secrets);
    }
}

char *rf_redact_profile(const char *text, size_t size, json_t *secrets)
{
    rf_autoproblems rf_problems problems = {0};
    rf_autonode rf_node *root = rf_yaml_read("profile", text, size, &problems);
    if (!root)
        return rf_strdup("# The profile is left out: it is not valid YAML, so its secrets cannot be found.\n");
    redact_map(root, &rf_profile_table, NULL, secrets);
    char *shown = rf_yaml_emit(root);
    rf_redact_spare_words(secrets, shown);
    return shown;
}
