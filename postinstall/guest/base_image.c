/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/base_image.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

enum { IMPORT_SECONDS = 3600 };

/* Starting a oneshot unit joins its running job, if there is one. */
static void await_import(struct rf_step_env *env)
{
    const struct rf_command command = {.argv = RF_ARGV("systemctl", "start", "richtfest-images.service"),
                                       .seconds = IMPORT_SECONDS};
    rf_autoresult struct rf_result result = {0};
    rf_step_note(env, "looking for the recipe's image on the installation medium");
    rf_run(env->runner, &command, &result, NULL);
}

char *rf_base_image_require(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = rf_node_path(guest->node, "%s/%s", RF_BASE_IMAGES, guest->recipe->image);
    rf_autofree char *pending = rf_node_path(guest->node, "%s/%s", RF_BASE_IMAGES, RF_IMAGES_PENDING);
    if (!rf_exists(path) && rf_exists(pending))
        await_import(env);
    if (rf_exists(path))
        return RF_STEAL(path);
    rf_fail(err, RF_FAILED,
            "the base image of recipe '%s' is not on this node: %s; attach the ISO and run `richtfest image import`, "
            "or copy the ISO to the node and run `richtfest image import FILE`%s",
            guest->recipe->name, path,
            guest->recipe->image_optional
                ? "; the default ISO lacks this recipe, so build one that names it in `--recipe`"
                : "");
    return NULL;
}
