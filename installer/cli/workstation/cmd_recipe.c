/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest recipe check DIR, recipe list: for whoever writes recipes, and for whoever chooses one. */
#include "base/core/memory.h"
#include "installer/cli/subcommand.h"
#include "postinstall/catalog/recipe.h"

static int check(const struct rf_subcommand *self, int argc, char **argv)
{
    char **words;
    int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    if (count != 1 || !*words[0])
        return rf_say_usage(self, count < 2 ? "expected a recipe directory" : "expected only one recipe directory");
    rf_autoproblems rf_problems problems = {0};
    rf_autorecipe rf_recipe *recipe = rf_recipe_check_folder(words[0], &problems);
    if (problems.count)
        return rf_say_problems(&problems, RF_BAD_PROFILE);
    printf("%s: valid; recipe %s (%s) with %zu setting%s and %zu probe%s\n", words[0], recipe->name, recipe->title,
           recipe->settings_count, recipe->settings_count == 1 ? "" : "s", recipe->probes_count,
           recipe->probes_count == 1 ? "" : "s");
    return RF_OK;
}

const struct rf_subcommand rf_cmd_recipe_check = {
    .name = "recipe check",
    .usage = "DIR",
    .summary = "validate a recipe directory and report each problem with its position",
    .help = "DIR contains recipe.yaml, files/ and optionally user-data.j2.\n"
            "Exit status 0: the recipe is valid.\n"
            "Exit status 1: the recipe is invalid.\n",
    .run = check,
};

static int list(const struct rf_subcommand *self, int argc, char **argv)
{
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    static const char *const wants[] = {"", "; can join a domain", "; requires a domain controller"};
    rf_autoproblems rf_problems problems = {0};
    json_t *names = rf_recipe_names(rf_recipes_dir());
    size_t index;
    json_t *name;
    json_array_foreach(names, index, name)
    {
        rf_autorecipe rf_recipe *recipe = rf_recipe_load(rf_recipes_dir(), json_string_value(name), &problems);
        if (recipe)
            printf("%-18s %s%s%s%s\n", recipe->name, recipe->title, wants[recipe->wants_directory],
                   recipe->serves_directory ? "; is a domain controller" : "",
                   recipe->publish.host ? "; published over HTTPS" : "");
    }
    json_decref(names);
    return problems.count ? rf_say_problems(&problems, RF_BAD_PROFILE) : RF_OK;
}

const struct rf_subcommand rf_cmd_recipe_list = {
    .name = "recipe list",
    .usage = "",
    .summary = "list the available guest recipes",
    .run = list,
};
