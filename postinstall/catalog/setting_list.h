/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the setting types that are lists have in common. */
#pragma once

#include "postinstall/catalog/setting.h"

#define RF_NAME_EXAMPLE "Vertrieb"

/* The type of one group's name. */
extern const struct rf_setting_type rf_setting_group;

/* Whether the value is a list within the limit; reports it if not. */
bool rf_setting_is_list(const struct rf_setting_check *check, const json_t *value, const char *example);

/* Checks each entry of a list at `where` by its type, and that none is there twice. */
void rf_setting_check_entries(const struct rf_setting_check *check, const char *where, const json_t *list,
                              const struct rf_setting_type *type);

/* rf_setting_read for a list of that type. */
json_t *rf_setting_read_entries(const struct rf_setting_type *type, const json_t *list);

/* The JSON Schema of a list of `items`, which it takes over. */
json_t *rf_setting_list_schema(json_t *items);

/* Why the setting (may be NULL) reserves this name; NULL if it does not. Borrowed. */
const char *rf_setting_reserved(const struct rf_recipe_setting *setting, const json_t *name);
