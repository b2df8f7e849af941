/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest recipe check DIR, recipe list: for whoever writes recipes, and for whoever chooses one. */
#include "installer/cli/frame.h"
#include "postinstall/catalog/recipe.h"

static json_t *setting_json(const struct rf_recipe_setting *setting)
{
    return json_pack("{s:s,s:s,s:b,s:s*,s:s*,s:O*,s:O*}", "name", setting->name, "type", setting->type->name,
                     "required", setting->required, "title", setting->title, "example", setting->type->example,
                     "default", setting->fallback, "choices", setting->choices);
}

static json_t *size_json(const struct rf_recipe_size *size)
{
    return json_pack("{s:i,s:I,s:I}", "cores", (int)size->cores, "memory", (json_int_t)size->memory, "disk",
                     (json_int_t)size->disk);
}

static json_t *recipe_json(const rf_recipe *recipe)
{
    static const char *const directory[] = {"none", "optional", "required"};
    json_t *settings = json_array();
    for (size_t i = 0; i < recipe->settings_count; i++)
        json_array_append_new(settings, setting_json(&recipe->settings[i]));
    return json_pack("{s:s,s:s,s:s,s:b,s:b,s:o,s:b,s:o,s:o}", "name", recipe->name, "title", recipe->title, "directory",
                     directory[recipe->wants_directory], "domain_controller", recipe->serves_directory, "published",
                     recipe->publish.host != NULL, "settings", settings, "own_system", recipe->fetch.manual, "defaults",
                     size_json(&recipe->defaults), "minimums", size_json(&recipe->minimums));
}

static int check(struct rf_call *call, rf_error **err)
{
    (void)err;
    if (!*call->words[0])
        return rf_wrong_words(call);
    rf_autoproblems rf_problems problems = {0};
    rf_autorecipe rf_recipe *recipe = rf_recipe_check_folder(call->words[0], &problems);
    if (call->json)
        rf_print_json(json_pack("{s:b,s:o,s:o?}", "valid", !problems.count, "errors", rf_problems_json(&problems),
                                "recipe", problems.count ? NULL : recipe_json(recipe)));
    if (problems.count)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    if (call->json)
        return RF_OK;
    printf("%s: valid; recipe %s (%s) with %zu setting%s and %zu probe%s\n", call->words[0], recipe->name,
           recipe->title, recipe->settings_count, recipe->settings_count == 1 ? "" : "s", recipe->probes_count,
           recipe->probes_count == 1 ? "" : "s");
    return RF_OK;
}

const struct rf_subcommand rf_cmd_recipe_check = {
    RF_COMMAND("recipe check", "[--json] DIR", check),
    .summary = "validate a recipe directory and report each problem with its position",
    .help = "DIR contains recipe.yaml, files/ and optionally user-data.j2.\n"
            "Exit status 0: the recipe is valid.\n"
            "Exit status 1: the recipe is invalid.\n",
    RF_ONLY_JSON("print the result as JSON"),
    .words = {1, 1, "expected a recipe directory"},
    .too_many = "expected only one recipe directory",
    .effects = RF_USES_FILES,
};

static int list(struct rf_call *call, rf_error **err)
{
    (void)err;
    static const char *const wants[] = {"", "; can join a domain", "; requires a domain controller"};
    rf_autoproblems rf_problems problems = {0};
    json_t *names = rf_recipe_names(rf_recipes_dir());
    rf_autojson json_t *recipes = json_array();
    if (json_array_size(names) == 0)
        rf_problem(&problems, NULL, "there are no recipes in %s; set RICHTFEST_RECIPES to their directory",
                   rf_recipes_dir());
    size_t index;
    json_t *name;
    json_array_foreach(names, index, name)
    {
        rf_autorecipe rf_recipe *recipe = rf_recipe_load(rf_recipes_dir(), json_string_value(name), &problems);
        if (recipe && call->json)
            json_array_append_new(recipes, recipe_json(recipe));
        else if (recipe)
            printf("%-18s %s%s%s%s\n", recipe->name, recipe->title, wants[recipe->wants_directory],
                   recipe->serves_directory ? "; is a domain controller" : "",
                   recipe->publish.host ? "; published over HTTPS" : "");
    }
    json_decref(names);
    if (call->json)
        rf_print_json(RF_STEAL(recipes));
    return problems.count ? rf_say_problems(&problems, RF_BAD_PROFILE) : RF_OK;
}

const struct rf_subcommand rf_cmd_recipe_list = {
    RF_COMMAND("recipe list", "[--json]", list),
    .summary = "list the available guest recipes",
    RF_ONLY_JSON("print the result as JSON"),
    .effects = RF_READS_NODE,
};
