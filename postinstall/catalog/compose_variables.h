/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The variables of a compose file. Only the guest knows passwords and given secrets, so substitution yields a
 * template: `$$` is a dollar sign, and `${RF_1}` is a placeholder that the guest fills in.
 */
#pragma once

#include "base/core/guard.h"

#include <jansson.h>

#define RF_COMPOSE_UNKNOWN "\x01" /* stands for a value that only the guest knows */

struct rf_compose_variables {
    const json_t *settings;
    json_t *dotenv; /* templates by name */
    /* By placeholder: {name, default, password, former, fixed}. `former` is the default that applies without .env. */
    json_t *placeholders;
    json_t *indexes;
    size_t bytes;
    bool malformed; /* set by a `${` that is no expression; the caller may reset it */
    bool too_large; /* the results are incomplete */
};

/* `settings` has `variables` and `passwords`, and must outlive the result. `dotenv` is the text of .env. */
struct rf_compose_variables *rf_compose_variables_new(const json_t *settings, const char *dotenv);
void rf_compose_variables_free(struct rf_compose_variables *variables);
static inline void rf_guard_compose_variables(struct rf_compose_variables **variables)
{
    rf_compose_variables_free(*variables);
}
#define rf_autovariables RF_CLEANUP(rf_guard_compose_variables)

/* Substitutes by Compose's syntax. The caller frees the template. */
char *rf_compose_template(struct rf_compose_variables *variables, const char *text);

/* The template's value if the guest overrides no default. The caller frees it. */
char *rf_compose_assumed(const struct rf_compose_variables *variables, const char *template);

/* Marks the template's placeholders as `fixed`: their defaults have been built into the result. */
void rf_compose_fix(struct rf_compose_variables *variables, const char *template);

/* Adds the template's variables that have no value to the set `names`. */
void rf_compose_unset(const struct rf_compose_variables *variables, const char *template, json_t *names);

/* The placeholders that are in the template or fixed. The caller owns the object. */
json_t *rf_compose_needed(const struct rf_compose_variables *variables, const char *template);
