/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/catalog/compose_stack.h"

#include "postinstall/catalog/compose_stack_parts.h"
#include "profiles/schema/public.h"

static void clear(struct rf_stack *stack)
{
    json_t *owned[] = {stack->file,   stack->contents, stack->secrets, stack->data, stack->directories,
                       stack->errors, stack->warnings, stack->mounts,  stack->texts};
    for (size_t i = 0; i < RF_COUNT(owned); i++)
        json_decref(owned[i]);
    rf_compose_variables_free(stack->variables);
}

static struct rf_stack new_stack(const json_t *settings, const json_t *members)
{
    return (struct rf_stack){.settings = settings,
                             .members = members,
                             .variables = rf_compose_variables_new(settings, rf_stack_supplied(settings, ".env") ?: ""),
                             .contents = json_object(),
                             .secrets = json_object(),
                             .data = json_object(),
                             .directories = json_object(),
                             .errors = json_object(),
                             .warnings = json_object(),
                             .mounts = json_array(),
                             .texts = json_object()};
}

static json_t *keys_of(json_t *set)
{
    json_t *list = json_array(), *ignored;
    const char *key;
    json_object_foreach(set, key, ignored)
    {
        json_array_append_new(list, json_string(key));
    }
    return list;
}

/* Only the manager can tell whether a given secret supplies them. */
static void warn_unset(struct rf_stack *stack, const char *templates)
{
    rf_autojson json_t *unset = json_object();
    const char *name;
    json_t *ignored;
    rf_compose_unset(stack->variables, templates, unset);
    json_object_foreach(unset, name, ignored)
    {
        rf_stack_report(stack->warnings,
                        "%s has no value; add it to `variables` or `passwords`, or the manager refuses the stack "
                        "unless its secrets.env has it",
                        name);
    }
}

static json_t *translate(const json_t *settings, const json_t *members, const json_t *public_ports)
{
    static void (*const stages[])(struct rf_stack *) = {rf_stack_services, rf_stack_networks, rf_stack_mounts,
                                                        rf_stack_configs,  rf_stack_place,    rf_stack_ports};
    RF_CLEANUP(clear) struct rf_stack stack = new_stack(settings, members);
    stack.public_ports = public_ports;
    const bool readable = rf_stack_read(&stack, rf_json_field(settings, "compose"));
    for (size_t i = 0; readable && i < RF_COUNT(stages); i++)
        stages[i](&stack);
    rf_autofree char *templates = json_dumps(stack.file, JSON_COMPACT) ?: rf_strdup("");
    warn_unset(&stack, templates);
    return json_pack("{s:O?,s:o,s:O,s:O,s:O,s:O,s:o,s:o}", "file", stack.file, "placeholders",
                     rf_compose_needed(stack.variables, templates), "contents", stack.contents, "secrets",
                     stack.secrets, "data", stack.data, "directories", stack.directories, "errors",
                     keys_of(stack.errors), "warnings", keys_of(stack.warnings));
}

static void add_public_ports(json_t *ports, const struct rf_guest *guest)
{
    for (size_t i = 0; i < guest->public.ports_count; i++) {
        const struct rf_public_port *port = &guest->public.ports[i];
        const struct rf_port_span span = rf_public_target(port);
        if (span.protocol)
            json_array_append_new(ports, json_pack("{s:s,s:s,s:s,s:i,s:i}", "guest", guest->name, "port", port->port,
                                                   "protocol", span.protocol, "first", (int)span.first, "last",
                                                   (int)span.last));
    }
}

json_t *rf_stack_of(const rf_profile *profile, const struct rf_guest *guest, const rf_recipe *recipe)
{
    const struct rf_recipe_setting *compose = rf_recipe_setting_named(recipe, "compose");
    if (!compose || compose->type != &rf_setting_stack)
        return NULL;
    const char *manager = guest->joins ?: guest->name;
    rf_autojson json_t *members = json_pack("[s]", manager), *settings = NULL, *public_ports = json_array();
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *other = &profile->guests[i];
        if (rf_same(other->joins ?: other->name, manager))
            add_public_ports(public_ports, other);
        if (rf_same(other->joins, manager))
            json_array_append_new(members, json_string(other->name));
        else if (!settings && rf_same(other->name, manager))
            settings = rf_recipe_settings(recipe, other);
    }
    return translate(settings, members, public_ports);
}

void rf_stacks_review(rf_profile *profile, const char *recipes_dir)
{
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i];
        if (!json_object_get(guest->settings, "compose"))
            continue;
        rf_autoproblems rf_problems ignored = {0};
        rf_autorecipe rf_recipe *recipe = rf_recipe_load(recipes_dir, guest->recipe, &ignored);
        rf_autojson json_t *stack = recipe ? rf_stack_of(profile, guest, recipe) : NULL;
        rf_autofree char *key = rf_format("guests[%zu].settings.compose", i);
        const json_t *errors = json_object_get(stack, "errors");
        for (size_t k = 0; k < json_array_size(errors); k++)
            rf_profile_problem(profile, &profile->deprecated, key, "%s", json_string_value(json_array_get(errors, k)));
    }
}

json_t *rf_stack_mistakes(const char *text)
{
    RF_CLEANUP(clear) struct rf_stack stack = new_stack(NULL, NULL);
    return rf_stack_read(&stack, text) ? json_array() : keys_of(stack.errors);
}
