/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Of recipe.yaml: the disk image, the machine that it wants, its sizes. */
#include "base/core/memory.h"
#include "postinstall/catalog/recipe_read.h"
#include "profiles/recipe.h"

#include <string.h>

enum { CORES_MAX = 512 };

static struct rf_recipe_size read_size(const struct rf_reader *root, const char *key)
{
    struct rf_reader at = rf_reader_map(root, key);
    RF_READER_KNOWN(&at, "cores", "memory", "disk");
    return (struct rf_recipe_size){.cores = (unsigned)rf_reader_integer(&at, "cores", 1, CORES_MAX),
                                   .memory = rf_reader_size(&at, "memory"),
                                   .disk = rf_reader_size(&at, "disk")};
}

static void read_machine(rf_recipe *recipe, const struct rf_reader *root)
{
    static const char *const firmwares[] = {"bios", "uefi"};
    recipe->uefi = rf_reader_word(root, "firmware", firmwares, RF_COUNT(firmwares), 0) == 1;
    recipe->tpm = rf_reader_boolean(root, "tpm", false);
    if (recipe->tpm && !recipe->uefi)
        rf_reader_problem(root, "tpm", "a TPM requires UEFI; set 'firmware: uefi'");
}

/* At most `max` entries of a NULL-terminated list. */
static json_t *strings_of(char *const *words, size_t max)
{
    json_t *strings = json_array();
    for (size_t i = 0; i < max && words[i]; i++)
        json_array_append_new(strings, json_string(words[i]));
    return strings;
}

void rf_recipe_read_image(rf_recipe *recipe, const struct rf_reader *root)
{
    RF_CLEANUP(rf_image_recipe_clear) struct rf_image_recipe image = {0};
    rf_image_recipe_read(&image, root);
    const bool built = root->node && rf_node_child(root->node, "image");
    const bool fetched = root->node && rf_node_child(root->node, "fetch");
    if (!built && !fetched)
        rf_reader_problem(root, NULL, "the key 'image' is missing");
    else if (built && fetched)
        rf_reader_problem(root, "fetch", "an image is either built or downloaded; remove 'image' or 'fetch'");
    recipe->image = RF_STEAL(image.file);
    recipe->image_optional = image.optional;
    recipe->image_enable = strings_of(image.enable, SIZE_MAX);
    recipe->image_build = strings_of(image.build, SIZE_MAX);
    recipe->artefacts = strings_of(image.artefacts, image.required_artefacts);
    recipe->more_artefacts = strings_of(image.artefacts + image.required_artefacts, SIZE_MAX);
    read_machine(recipe, root);
    recipe->defaults = read_size(root, "defaults");
    recipe->minimums = read_size(root, "minimums");
    if (recipe->defaults.memory == 0 || recipe->defaults.disk == 0)
        rf_reader_problem(root, "defaults", "memory and disk are required");
    else if (recipe->defaults.memory < recipe->minimums.memory || recipe->defaults.disk < recipe->minimums.disk ||
             recipe->defaults.cores < recipe->minimums.cores)
        rf_reader_problem(root, "defaults", "the defaults are below the minimums");
}

void rf_recipe_free_image(rf_recipe *recipe)
{
    free(recipe->image);
    json_decref(recipe->image_enable);
    json_decref(recipe->image_build);
    json_decref(recipe->artefacts);
    json_decref(recipe->more_artefacts);
}
