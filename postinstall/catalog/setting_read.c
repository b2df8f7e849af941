/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Settings from the spelling in the profile to the one that checks and guests get, and the JSON Schema of both. */
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/catalog/setting.h"

#include <string.h>

/* A single value as it was written; NULL for anything else. The caller frees it. */
static char *written(const json_t *value)
{
    if (json_is_integer(value) || json_is_boolean(value))
        return json_dumps(value, JSON_ENCODE_ANY);
    return rf_strdup(json_string_value(value));
}

json_t *rf_setting_read_text(const struct rf_setting_type *type, const json_t *value)
{
    rf_autofree char *text = written(value);
    if (!text)
        return json_deep_copy(value);
    rf_autojson json_t *string = json_string(text);
    rf_autofree char *deprecated = type->respell && type->deprecated ? type->deprecated(text) : NULL;
    if (!type->wrong(string) && !deprecated)
        return RF_STEAL(string);
    rf_autofree char *trimmed = rf_spell_trimmed(text),
                     *canonical = (type->respell ? type->respell : rf_strdup)(trimmed);
    rf_autofree char *still = deprecated ? type->deprecated(canonical) : NULL;
    return still ? RF_STEAL(string) : json_string(canonical); /* a deprecated value keeps its meaning */
}

json_t *rf_setting_read_boolean(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    bool truth;
    const char *text = json_string_value(value);
    return text && rf_spell_boolean(text, &truth) ? json_boolean(truth) : json_deep_copy(value);
}

json_t *rf_setting_read_integer(const struct rf_recipe_setting *setting, const json_t *value)
{
    (void)setting;
    long long number;
    const char *text = json_string_value(value);
    return text && rf_spell_integer(text, &number) ? json_integer(number) : json_deep_copy(value);
}

json_t *rf_setting_read_choice(const struct rf_recipe_setting *setting, const json_t *value)
{
    rf_autofree char *text = written(value);
    const json_t *found = value;
    size_t matches = 0;
    for (size_t i = 0; text && i < json_array_size(setting->choices); i++) {
        const json_t *choice = json_array_get(setting->choices, i);
        if (strcmp(text, json_string_value(choice)) == 0)
            return json_deep_copy(choice);
        if (rf_spell_is_choice(text, json_string_value(choice)))
            found = matches++ ? value : choice;
    }
    return json_deep_copy(found);
}

json_t *rf_setting_read(const struct rf_recipe_setting *setting, const json_t *value)
{
    const struct rf_setting_type *type = setting->type;
    return type->read ? type->read(setting, value) : rf_setting_read_text(type, value);
}

json_t *rf_setting_text_schema(const struct rf_setting_type *type)
{
    if (type->spellings)
        return rf_schema_text(type->spellings);
    return json_pack("{s[sss] si}", "type", "string", "number", "boolean", "minLength", 1);
}

json_t *rf_setting_schema(const struct rf_recipe_setting *setting)
{
    const struct rf_setting_type *type = setting->type;
    json_t *schema = json_pack("{ss sO*}", "description", setting->title, "default", setting->fallback);
    json_object_update_new(schema, type->schema ? type->schema(setting) : rf_setting_text_schema(type));
    return schema;
}
