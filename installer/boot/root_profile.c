/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/root_profile.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/catalog/recipe.h"

#include <string.h>

static int bring_one(rf_runner *runner, const char *from, const char *to, const char *name, rf_error **err)
{
    rf_autofree char *source = rf_format("%s/%s", from, name), *recipe = rf_format("%s/%s", to, name);
    rf_autofree char *fresh = rf_format("%s/.%s.new", to, name);
    if (rf_exists(recipe))
        return 0;
    if (rf_exists(fresh) && rf_remove_tree(fresh, err) < 0)
        return -1;
    if (rf_run_argv(runner, RF_ARGV("cp", "--archive", "--no-target-directory", source, fresh), err) < 0)
        return -1;
    return rf_run_argv(runner, RF_ARGV("mv", "--no-target-directory", fresh, recipe), err);
}

static int bring_recipes(rf_runner *runner, const char *from, const char *to, rf_error **err)
{
    rf_autofree char *source = rf_format("%s" RF_RECIPES_DIR, from), *recipes = rf_format("%s" RF_RECIPES_DIR, to);
    rf_autojson json_t *names = rf_recipe_names(source);
    size_t i;
    json_t *name;
    json_array_foreach(names, i, name) if (bring_one(runner, source, recipes, json_string_value(name), err) <
                                           0) return rf_wrap(err, "cannot copy recipe %s to the new boot environment",
                                                             json_string_value(name));
    return 0;
}

static int check_profile(rf_runner *runner, const char *root, const rf_profile *profile, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = RF_ARGV("chroot", root, "/usr/bin/richtfest", "check", "-"),
                                       .input = profile->text,
                                       .input_size = strlen(profile->text),
                                       .env = RF_ARGV("RICHTFEST_RECIPES=" RF_RECIPES_DIR)};
    if (rf_run_status(runner, &command, &result, err) < 0)
        return -1;
    if (result.status == 0)
        return 0;
    size_t length = strlen(result.err);
    while (length && result.err[length - 1] == '\n')
        length--;
    return rf_fail(err, result.status == RF_BAD_PROFILE ? RF_BAD_PROFILE : RF_FAILED,
                   "the Richtfest version in that boot environment rejects this node's profile (%s):\n%.*s",
                   profile->file, (int)length, result.err);
}

int rf_root_fit(rf_runner *runner, const char *running, const char *root, const rf_profile *profile, rf_error **err)
{
    return bring_recipes(runner, running, root, err) < 0 ? -1 : check_profile(runner, root, profile, err);
}
