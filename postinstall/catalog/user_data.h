/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The cloud-init user data template of a recipe. */
#pragma once

#include "base/core/error.h"
#include "postinstall/catalog/recipe.h"

/* Returns the recipe's user-data.j2, or the built-in default if the recipe has none. Returns NULL and sets *err if the
 * file exists but cannot be read. The caller frees the text. */
char *rf_recipe_user_data(const rf_recipe *recipe, rf_error **err);
