/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/proxmox/answer.h"

#include "base/core/file.h"
#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/engine/delivery.h"
#include "installer/run/inputs.h"
#include "profiles/schema/patterns_proxmox.h"
#include "profiles/values/timezone.h"
#include "profiles/yaml/node.h"

#include <errno.h>
#include <string.h>

enum { PASSWORD_LENGTH = 24 };

void rf_answer_clear(struct rf_answer *answer)
{
    json_decref(answer->tables);
    json_decref(answer->disks);
    json_decref(answer->used);
    *answer = (struct rf_answer){0};
}

void rf_answer_use(struct rf_answer *answer, const char *key)
{
    json_object_set_new(answer->used, key, json_true());
}

static const char *timezone_of(const rf_profile *profile)
{
    return strcmp(profile->node.timezone, "Etc/UTC") == 0 ? "UTC" : profile->node.timezone;
}

/* The installer knows only the countries and zones of zone.tab. Without that file here, it has the last word. */
static void check_locale(const rf_profile *profile, rf_problems *problems)
{
    rf_autofree char *table = NULL;
    if (rf_read_file(RF_ZONEINFO_DIR "/zone.tab", RF_MIB, &table, NULL, NULL) < 0)
        return;
    const char *zone = timezone_of(profile);
    rf_autofree char *last = rf_format("\t%s\n", zone), *commented = rf_format("\t%s\t", zone);
    rf_autofree char *country = rf_format("\n%s\t", profile->proxmox.country);
    if (strcmp(zone, "UTC") != 0 && !strstr(table, last) && !strstr(table, commented))
        rf_profile_problem(profile, problems, "node.timezone",
                           "Proxmox VE does not accept %s; use UTC or a city's zone, such as Europe/Berlin", zone);
    if (!strcasestr(table, country))
        rf_profile_problem(profile, problems, "proxmox.country", "'%s' is not a country code (ISO 3166)",
                           profile->proxmox.country);
}

static void check_global(const rf_profile *profile, rf_problems *problems)
{
    const char *hostname = profile->node.hostname;
    rf_check_example_key(profile, problems);
    if (!strchr(hostname, '.') || hostname[strspn(hostname, "0123456789")] == '.')
        rf_profile_problem(profile, problems, "node.hostname",
                           "Proxmox VE requires a fully qualified name whose first label is not a number");
    if (!profile->proxmox.country) {
        rf_profile_problem(
            profile, problems, "proxmox",
            "this section is missing; add for example `proxmox: {country: de, mailto: ops@msp.example}`");
        return;
    }
    check_locale(profile, problems);
    if (strcmp(profile->proxmox.mailto, "mail@example.invalid") == 0)
        rf_profile_problem(profile, problems, "proxmox.mailto", "Proxmox VE refuses this placeholder address");
}

static void add_global(const rf_profile *profile, struct rf_answer *answer)
{
    static const char *const used[] = {"richtfest", "node.hostname", "node.timezone",
                                       "requires",  "proxmox",       "delivery"};
    for (size_t i = 0; i < RF_COUNT(used); i++)
        rf_answer_use(answer, used[i]);
    json_t *keys = json_array();
    for (size_t i = 0; i < profile->node.admins_count; i++) {
        rf_autofree char *key = rf_format("node.admins[%zu].ssh_keys", i);
        rf_answer_use(answer, key);
        for (size_t k = 0; k < profile->node.admins[i].ssh_keys_count; k++)
            json_array_append_new(keys, json_string(profile->node.admins[i].ssh_keys[k]));
    }
    json_object_set_new(answer->tables, "global",
                        json_pack("{s:s,s:s,s:s,s:s,s:s,s:o}", "fqdn", profile->node.hostname, "country",
                                  profile->proxmox.country, "keyboard",
                                  rf_proxmox_keyboards[profile->proxmox.keyboard].name, "timezone",
                                  timezone_of(profile), "mailto", profile->proxmox.mailto, "root-ssh-keys", keys));
}

enum rf_code rf_answer_build(const rf_profile *profile, const rf_machine *machine, struct rf_answer *answer,
                             rf_problems *problems)
{
    const size_t before = problems->count;
    check_global(profile, problems);
    rf_answer_check_network(profile, problems);
    rf_answer_check_disks(profile, problems);
    rf_delivery_check_expiry(profile, time(NULL), problems);
    if (problems->count > before)
        return RF_BAD_PROFILE;
    *answer = (struct rf_answer){.tables = json_object(), .disks = json_array(), .used = json_object()};
    rf_delivery_check_machine(profile, machine, problems);
    add_global(profile, answer);
    rf_answer_network(profile, machine, answer, problems);
    rf_answer_disks(profile, machine, answer, problems);
    return problems->count > before ? RF_BAD_MACHINE : RF_OK;
}

int rf_answer_set_password(struct rf_answer *answer, char **ret_password, rf_error **err)
{
    rf_autosecret char *password = rf_password(PASSWORD_LENGTH);
    rf_autofree char *hash = rf_password_hash(password, err);
    if (!hash)
        return -1;
    json_object_set_new(json_object_get(answer->tables, "global"), "root-password-hashed", json_string(hash));
    *ret_password = RF_STEAL(password);
    return 0;
}

/* Strings and lists of strings are spelt alike in JSON and TOML, except that TOML forbids a literal DEL. */
static void append_pair(char **text, const char *prefix, const char *key, const json_t *value)
{
    rf_autofree char *json = json_dumps(value, JSON_ENCODE_ANY), *toml = rf_replace(json, "\x7f", "\\u007F");
    rf_append(text, "%s%s%s = %s\n", prefix, *prefix ? "." : "", key, toml);
}

char *rf_answer_toml(const struct rf_answer *answer)
{
    char *text =
        rf_strdup("# Written by `richtfest proxmox answer`. The installer wipes these disks without asking:\n");
    for (size_t i = 0; i < json_array_size(answer->disks); i++)
        rf_append(&text, "#   %s\n", rf_json_string(json_array_get(answer->disks, i), "serial"));
    const char *name, *key, *inner_key;
    json_t *table, *value, *inner;
    json_object_foreach(answer->tables, name, table)
    {
        rf_append(&text, "\n[%s]\n", name);
        json_object_foreach(table, key, value)
        {
            if (!json_is_object(value))
                append_pair(&text, "", key, value);
            json_object_foreach(value, inner_key, inner)
            {
                append_pair(&text, key, inner_key, inner);
            }
        }
    }
    return text;
}

static bool uses_below(const struct rf_answer *answer, const char *path)
{
    const size_t length = strlen(path);
    const char *key;
    json_t *value;
    json_object_foreach(answer->used, key, value)
    {
        if (strncmp(key, path, length) == 0 && (key[length] == '.' || key[length] == '['))
            return true;
    }
    return false;
}

static void find_omitted(const struct rf_answer *answer, const rf_node *parent, const char *path, json_t *omitted)
{
    for (size_t i = 0; i < parent->count; i++) {
        const rf_node *child = &parent->children[i];
        rf_autofree char *key =
            child->key ? rf_format("%s%s%s", path, *path ? "." : "", child->key) : rf_format("%s[%zu]", path, i);
        if (rf_node_empty(child) || json_object_get(answer->used, key))
            continue;
        if (uses_below(answer, key))
            find_omitted(answer, child, key, omitted);
        else
            json_array_append_new(omitted, json_string(key));
    }
}

json_t *rf_answer_omitted(const struct rf_answer *answer, const rf_profile *profile)
{
    json_t *omitted = json_array();
    find_omitted(answer, profile->document, "", omitted);
    return omitted;
}
