/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds the recipes and their settings to the profile's JSON Schema. */
#include "base/core/memory.h"
#include "postinstall/catalog/recipe.h"

/* Applies to the guests of this recipe. */
static json_t *condition(const rf_recipe *recipe)
{
    json_t *properties = json_object(), *required = json_array();
    for (size_t i = 0; i < recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &recipe->settings[i];
        json_object_set_new(properties, setting->name, rf_setting_schema(setting));
        if (setting->required)
            json_array_append_new(required, json_string(setting->name));
    }
    json_t *settings =
        json_pack("{so so sb}", "properties", properties, "required", required, "additionalProperties", 0);
    json_t *keys = json_array();
    if (json_array_size(required)) {
        json_object_set_new(settings, "type", json_string("object"));
        json_array_append_new(keys, json_string("settings"));
    }
    if (recipe->wants_directory == RF_DIRECTORY_REQUIRED)
        json_array_append_new(keys, json_string("directory"));
    rf_autojson json_t *name = json_pack("[s]", recipe->name);
    json_t *then = json_pack("{s{so} so}", "properties", "settings", settings, "required", keys);
    if (json_array_size(recipe->join)) /* a worker has no settings */
        then = json_pack("{s{s[s]} so}", "if", "required", "joins", "else", then);
    return json_pack("{s{s{so} s[s]} so}", "if", "properties", "recipe", rf_schema_choices(name), "required", "recipe",
                     "then", then);
}

json_t *rf_recipes_json_schema(const char *recipes_dir, rf_problems *problems)
{
    json_t *schema = rf_profile_json_schema(), *guest = NULL, *recipe_key = NULL;
    rf_autojson json_t *names = rf_recipe_names(recipes_dir), *conditions = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autorecipe rf_recipe *recipe =
            rf_recipe_load(recipes_dir, json_string_value(json_array_get(names, i)), problems);
        if (recipe)
            json_array_append_new(conditions, condition(recipe));
    }
    if (!json_array_size(conditions))
        return schema;
    json_unpack(schema, "{s{s{so}}}", "properties", "guests", "items", &guest);
    json_unpack(guest, "{s{so}}", "properties", "recipe", &recipe_key);
    json_object_update_new(recipe_key, rf_schema_choices(names));
    json_object_set(guest, "allOf", conditions);
    return schema;
}
