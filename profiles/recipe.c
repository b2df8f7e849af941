/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/recipe.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "profiles/yaml/suggest.h"
#include "profiles/yaml/yaml.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

enum { RECIPE_MAX = 64 << 10 };

static void free_words(char **words)
{
    for (size_t i = 0; words && words[i]; i++)
        free(words[i]);
    free(words);
}

void rf_image_recipe_clear(struct rf_image_recipe *recipe)
{
    free(recipe->name);
    free(recipe->directory);
    free(recipe->file);
    free_words(recipe->packages);
    free_words(recipe->enable);
    free_words(recipe->mask);
    free_words(recipe->remove);
    free_words(recipe->build);
    free_words(recipe->artefacts);
    *recipe = (struct rf_image_recipe){0};
}

void rf_image_recipes_free(struct rf_image_recipe *recipes, size_t count)
{
    for (size_t i = 0; recipes && i < count; i++)
        rf_image_recipe_clear(&recipes[i]);
    free(recipes);
}

#define WORD_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-._@:/"

static bool made_of(const char *word, const char *characters)
{
    if (!isalnum((unsigned char)word[0]) && word[0] != '/')
        return false;
    return word[strspn(word, characters)] == '\0' && !strstr(word, "..");
}

/* Words become arguments of commands run as root: names of packages and units, and paths. No option, no "..". */
static bool word_valid(const char *word)
{
    return made_of(word, WORD_CHARACTERS);
}

/* A path that glob(7) may find several of. */
static bool pattern_valid(const char *word)
{
    return made_of(word, WORD_CHARACTERS "*?[]~");
}

/* Appends the list at `key` to `words` and returns the new length. `valid` may be NULL. */
static size_t append_words(char ***words, size_t count, const struct rf_reader *at, const char *key,
                           bool (*valid)(const char *word))
{
    struct rf_reader list = rf_reader_list(at, key), entry;
    for (size_t i = 0; rf_reader_entry(&list, i, &entry); i++) {
        if (entry.node->kind == RF_NODE_TEXT && (!valid || valid(entry.node->text)))
            *(char **)rf_array_add(words, &count, sizeof(char *)) = rf_strdup(entry.node->text);
        else
            rf_reader_problem(&entry, NULL, "not a valid name or path");
    }
    return count;
}

static char **terminated(char **words, size_t count)
{
    *(char **)rf_array_add(&words, &count, sizeof(char *)) = NULL;
    return words;
}

/* An absent list is empty. */
static char **list_of(const struct rf_reader *at, const char *key, bool (*valid)(const char *word))
{
    char **words = NULL;
    const size_t count = append_words(&words, 0, at, key, valid);
    return terminated(words, count);
}

static char *read_file_name(const struct rf_reader *image)
{
    const char *name = rf_reader_string(image, "file", image->node != NULL);
    if (!name)
        return NULL;
    if (!word_valid(name) || strchr(name, '/'))
        rf_reader_problem(image, "file", "expected a plain file name");
    else if (rf_starts_with(name, RF_GUEST_BASE_PREFIX))
        rf_reader_problem(image, "file", "names that begin with '%s' are reserved for the base image",
                          RF_GUEST_BASE_PREFIX);
    else
        return rf_strdup(name);
    return NULL;
}

static char **read_build(const struct rf_reader *image)
{
    char **words = NULL;
    size_t count = 0;
    rf_autojson json_t *argv = rf_reader_argv(image, "build");
    for (size_t i = 0; i < json_array_size(argv); i++) {
        const char *word = json_string_value(json_array_get(argv, i));
        if (i > 0 && !word[0])
            rf_reader_problem(image, "build", "argument %zu is empty", i);
        *(char **)rf_array_add(&words, &count, sizeof(char *)) = rf_strdup(word);
    }
    return terminated(words, count);
}

void rf_image_recipe_read(struct rf_image_recipe *recipe, const struct rf_reader *root)
{
    struct rf_reader image = rf_reader_map(root, "image");
    RF_READER_KNOWN(&image, "file", "packages", "enable", "mask", "remove", "build", "overlay", "optional");
    recipe->file = read_file_name(&image);
    recipe->packages = list_of(&image, "packages", word_valid);
    recipe->enable = list_of(&image, "enable", word_valid);
    recipe->mask = list_of(&image, "mask", word_valid);
    recipe->remove = list_of(&image, "remove", pattern_valid);
    recipe->build = read_build(&image);
    recipe->optional = rf_reader_boolean(&image, "optional", false);
    if (!rf_reader_boolean(&image, "overlay", true))
        rf_reader_problem(&image, "overlay", "every recipe's image is an overlay; remove this key");

    bool (*valid)(const char *) = image.node ? word_valid : NULL; /* only the builder passes the names to commands */
    char **artefacts = NULL;
    recipe->required_artefacts = append_words(&artefacts, 0, root, "artefacts", valid);
    const size_t count = append_words(&artefacts, recipe->required_artefacts, root, "more_artefacts", valid);
    recipe->artefacts = terminated(artefacts, count);
}

static void check_file_names(const struct rf_image_recipe *recipes, size_t count, rf_problems *problems)
{
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; recipes[i].file && j < i; j++)
            if (recipes[j].file && strcmp(recipes[i].file, recipes[j].file) == 0)
                rf_problem(problems, recipes[i].name, "recipe %s uses the same image file name: %s", recipes[j].name,
                           recipes[i].file);
}

static int is_name(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static void add_recipe(const char *directory, const char *name, struct rf_image_recipe **recipes, size_t *count,
                       rf_problems *problems)
{
    rf_autofree char *folder = rf_format("%s/%s", directory, name);
    rf_autofree char *file = rf_format("%s/recipe.yaml", folder);
    rf_autofree char *text = NULL;
    size_t size;
    if (!rf_exists(file))
        return;
    rf_autoerror rf_error *error = NULL;
    if (rf_read_file(file, RECIPE_MAX, &text, &size, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        rf_problem_at(problems, file, 0, 0, NULL, "%s", why);
        return;
    }
    rf_autonode rf_node *root = rf_yaml_read(file, text, size, problems);
    if (!root || !rf_node_child(root, "image"))
        return;
    struct rf_image_recipe *recipe = rf_array_add(recipes, count, sizeof(*recipe));
    *recipe = (struct rf_image_recipe){.name = rf_strdup(name), .directory = RF_STEAL(folder)};
    rf_image_recipe_read(recipe, &(struct rf_reader){.file = file, .problems = problems, .node = root});
    recipe->wanted = !recipe->optional;
}

int rf_image_recipes(const char *directory, struct rf_image_recipe **ret_recipes, size_t *ret_count,
                     rf_problems *problems, rf_error **err)
{
    struct dirent **names = NULL;
    int found = scandir(directory, &names, is_name, alphasort);
    if (found < 0)
        return rf_fail_errno(err, RF_BAD_MACHINE, errno, "cannot read the recipes in %s", directory);
    struct rf_image_recipe *recipes = NULL;
    size_t count = 0;
    for (int i = 0; i < found; i++) {
        add_recipe(directory, names[i]->d_name, &recipes, &count, problems);
        free(names[i]);
    }
    free(names);
    check_file_names(recipes, count, problems);
    *ret_recipes = recipes;
    *ret_count = count;
    return 0;
}

static struct rf_image_recipe *recipe_named(struct rf_image_recipe *recipes, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(recipes[i].name, name) == 0)
            return &recipes[i];
    return NULL;
}

static int unknown_recipe(const struct rf_image_recipe *recipes, size_t count, const char *name, rf_error **err)
{
    rf_autofree const char **names = rf_alloc((count + 1) * sizeof(*names));
    rf_autofree char *all = NULL;
    for (size_t i = 0; i < count; i++) {
        names[i] = recipes[i].name;
        rf_append(&all, "%s%s", i ? ", " : "", recipes[i].name);
    }
    const char *near = rf_suggest(name, names, count);
    return near ? rf_fail(err, RF_USAGE, "there is no recipe '%s' with an image; did you mean '%s'?", name, near)
                : rf_fail(err, RF_USAGE, "there is no recipe '%s' with an image; available: %s", name,
                          all ? all : "none");
}

int rf_image_recipes_choose(struct rf_image_recipe *recipes, size_t count, const char *names, rf_error **err)
{
    for (size_t i = 0; i < count; i++)
        recipes[i].wanted = false;
    rf_autofree char *copy = rf_strdup(names);
    for (char *rest = copy, *name; (name = strsep(&rest, ","));) {
        struct rf_image_recipe *recipe = recipe_named(recipes, count, name);
        if (!recipe && strcmp(name, "default") != 0)
            return unknown_recipe(recipes, count, name, err);
        for (size_t i = 0; i < count; i++)
            recipes[i].wanted |= recipe ? recipe == &recipes[i] : !recipes[i].optional;
    }
    return 0;
}
