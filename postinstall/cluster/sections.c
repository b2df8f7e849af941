/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/cluster/sections.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/model/record.h"
#include "profiles/shared.h"
#include "profiles/yaml/yaml.h"

#include <string.h>

static const char *const names[] = {"backup", "monitoring", "updates"};

static json_t *load_followed(const char *root)
{
    rf_autojson json_t *followed = rf_record_load(rf_record(root, RF_REC_FOLLOWED, NULL));
    return json_is_object(followed) ? RF_STEAL(followed) : json_object();
}

bool rf_sections_followed(const char *root, const char *name)
{
    rf_autojson json_t *followed = load_followed(root);
    return rf_json_string(followed, name);
}

static bool is_due(const char *name, const char *own, const char *taken, const char *shared)
{
    if (!shared || rf_section_is_local(own) || rf_section_equal(name, own, shared))
        return false;
    return taken ? !rf_section_equal(name, taken, shared) : !own;
}

static void set_section(char **profile, const char *name, const char *section)
{
    char *next = rf_section_set(*profile, name, section);
    if (!next)
        return;
    rf_free_secret(*profile);
    *profile = next;
}

static void follow_section(char **profile, const char *name, const char *shared, json_t *followed)
{
    rf_autofree char *own = rf_section_get(*profile, name);
    bool taken = shared && rf_section_equal(name, own, shared);
    if (is_due(name, own, rf_json_string(followed, name), shared)) {
        rf_autosecret char *next = rf_section_set(*profile, name, shared);
        rf_autofree char *objection = next ? rf_bundle_objection(*profile, next) : NULL;
        taken = next && !objection;
        if (taken)
            set_section(profile, name, shared);
    }
    if (taken)
        json_object_set_new(followed, name, json_string(shared));
    else if (rf_section_is_local(own))
        json_object_del(followed, name);
}

int rf_sections_follow(const char *root, const json_t *bundle, rf_error **err)
{
    const json_t *sections = json_object_get(bundle, "sections");
    rf_autofree char *path = rf_format("%s" RF_STATE_PROFILE, root);
    rf_autosecret char *profile = NULL;
    if (!sections)
        return 0;
    if (rf_read_file(path, RF_PROFILE_MAX, &profile, NULL, err) < 0)
        return -1;
    rf_autojson json_t *followed = load_followed(root);
    for (size_t i = 0; i < RF_COUNT(names); i++)
        follow_section(&profile, names[i], rf_json_string(sections, names[i]), followed);
    if (!rf_config_file_is(root, RF_STATE_PROFILE, profile) &&
        rf_config_file_set(root, RF_STATE_PROFILE, profile, 0600, err) < 0)
        return -1;
    return rf_record_save(rf_record(root, RF_REC_FOLLOWED, NULL), followed, err);
}

char *rf_sections_preview(const char *root, const char *profile, const json_t *sections)
{
    rf_autojson json_t *followed = load_followed(root);
    char *next = rf_strdup(profile);
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const char *shared = rf_json_string(sections, names[i]);
        rf_autofree char *own = rf_section_get(profile, names[i]);
        if (is_due(names[i], own, rf_json_string(followed, names[i]), shared))
            set_section(&next, names[i], shared);
    }
    return next;
}

char *rf_sections_reset(const char *root, const char *profile, const json_t *bundle)
{
    rf_autojson json_t *changed = rf_sections_changed(root, profile, bundle);
    char *next = rf_strdup(profile);
    for (size_t i = 0; i < RF_COUNT(names); i++)
        if (json_object_get(changed, names[i]))
            set_section(&next, names[i], json_string_value(rf_bundle_entry(bundle, "sections", names[i])));
    return next;
}

char *rf_sections_complete(const char *profile, const json_t *bundle)
{
    char *next = rf_strdup(profile);
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const char *shared = json_string_value(rf_bundle_entry(bundle, "sections", names[i]));
        rf_autofree char *own = rf_section_get(profile, names[i]);
        if (!own && shared && *shared)
            set_section(&next, names[i], shared);
    }
    return next;
}

json_t *rf_sections_changed(const char *root, const char *profile, const json_t *bundle)
{
    rf_autojson json_t *followed = load_followed(root);
    json_t *patch = json_object();
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const char *shared = json_string_value(rf_bundle_entry(bundle, "sections", names[i]));
        const char *taken = rf_json_string(followed, names[i]);
        rf_autofree char *own = rf_section_get(profile, names[i]);
        /* A node that could not take the cluster's newest text must not publish its older one. */
        if (shared && taken && rf_section_equal(names[i], taken, shared) && !rf_section_is_local(own) &&
            !rf_section_equal(names[i], own, shared))
            json_object_set_new(patch, names[i], json_string(own ? own : ""));
    }
    return patch;
}

json_t *rf_sections_offered(const char *profile, const json_t *bundle, bool leader)
{
    json_t *patch = json_object();
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const json_t *shared = rf_bundle_entry(bundle, "sections", names[i]);
        rf_autofree char *own = rf_section_get(profile, names[i]);
        if (shared ? !json_is_false(shared) : !leader)
            continue;
        if (own && !rf_section_is_local(own))
            json_object_set_new(patch, names[i], json_string(own));
        else if (!shared)
            json_object_set_new(patch, names[i], json_false());
    }
    return patch;
}

json_t *rf_sections_own(const char *root, const char *profile, const json_t *bundle)
{
    rf_autojson json_t *followed = load_followed(root);
    json_t *kept = json_array();
    for (size_t i = 0; i < RF_COUNT(names); i++) {
        const char *shared = json_string_value(rf_bundle_entry(bundle, "sections", names[i]));
        rf_autofree char *own = rf_section_get(profile, names[i]);
        if (rf_section_is_local(own) ||
            (own && shared && !json_object_get(followed, names[i]) && !rf_section_equal(names[i], own, shared)))
            json_array_append_new(kept, json_string(names[i]));
    }
    return kept;
}

char *rf_sections_repository(const json_t *bundle)
{
    const char *text = json_string_value(rf_bundle_entry(bundle, "sections", "backup"));
    rf_autoproblems rf_problems ignored = {0};
    rf_autonode rf_node *root = text && *text ? rf_yaml_read("", text, strlen(text), &ignored) : NULL;
    const rf_node *backup = root ? rf_node_child(root, "backup") : NULL;
    const rf_node *repository = backup ? rf_node_child(backup, "repository") : NULL;
    return repository ? rf_strdup(repository->text) : NULL;
}
