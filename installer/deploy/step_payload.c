/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Copies guest images from the medium. An installation copies only what the profile needs, and the node imports the
 * rest after its first boot (installer/deploy/image_import.h). `root deploy` causes no downtime and copies all of them.
 */
#include "base/core/file.h"
#include "base/core/paths.h"
#include "installer/boot/loaders.h"
#include "installer/deploy/deploy.h"
#include "installer/deploy/guest_images.h"
#include "installer/run/artefacts.h"

#include <string.h>

static bool is_required(const rf_deploy *deploy, const struct rf_guest_image *image)
{
    return image->is_base || rf_medium_named(deploy->images, image->name);
}

/* An older version is replaced now, because the import never overwrites and the artefact list describes this medium. */
static bool is_due(const rf_deploy *deploy, const struct rf_guest_image *image)
{
    return !image->current && (is_required(deploy, image) || deploy->beside || image->exists);
}

static char *in_target(const rf_deploy *deploy, const char *path)
{
    return rf_deploy_images(deploy, path + strlen(RF_POOL_DIR));
}

static enum rf_probe look(struct rf_step_env *env, const rf_deploy *deploy, bool required_only, rf_error **err)
{
    rf_autofree char *directory = in_target(deploy, RF_BASE_IMAGES), *list = in_target(deploy, RF_ARTEFACTS_FILE);
    rf_autoguestimages rf_guest_images *images = NULL;
    if (rf_deploy_mount(env, deploy, err) < 0 || rf_guest_images_open(deploy->medium, directory, &images, err) < 0)
        return RF_PROBE_ERROR;
    for (size_t i = 0; i < images->count; i++)
        if (is_due(deploy, &images->list[i]) && (!required_only || is_required(deploy, &images->list[i])))
            return RF_PROBE_TODO;
    if (rf_guest_images_incomplete(images) && !rf_guest_images_pending(images))
        return RF_PROBE_TODO;
    return rf_artefacts_left(deploy->medium, list) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static enum rf_probe payload_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    return look(env, arg, false, err);
}

static int payload_verify(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const enum rf_probe found = look(env, arg, true, err);
    if (found == RF_PROBE_TODO)
        return rf_fail(err, RF_FAILED, "verification failed: a required guest image or its metadata is missing");
    return found == RF_PROBE_DONE ? 0 : -1;
}

/* These were not checked before the first write, and an unreadable one is no reason to leave half a server. */
static void copy_spare(struct rf_step_env *env, rf_guest_images *images, const struct rf_guest_image *image)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_guest_images_copy(env, images, image, &error) == 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    /* The artefact list would describe an older image as this medium's, and the import would never replace it. */
    const bool removed = image->exists && rf_remove_file(image->to, NULL) == 0;
    rf_emit_message(env->events, RF_PROGRESS,
                    "%s was not copied (%s)%s; no current guest needs it, but one added later may", image->from, why,
                    removed ? ", and its older version is removed" : "");
}

static int copy_due(struct rf_step_env *env, const rf_deploy *deploy, rf_guest_images *images, rf_error **err)
{
    for (size_t i = 0; i < images->count; i++)
        images->total += is_due(deploy, &images->list[i]) ? images->list[i].size : 0;
    for (size_t i = 0; i < images->count; i++) {
        const struct rf_guest_image *image = &images->list[i];
        if (is_due(deploy, image) && is_required(deploy, image) && rf_guest_images_copy(env, images, image, err) < 0)
            return -1;
    }
    for (size_t i = 0; i < images->count; i++)
        if (is_due(deploy, &images->list[i]) && !is_required(deploy, &images->list[i]))
            copy_spare(env, images, &images->list[i]);
    return 0;
}

static int payload_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    rf_autofree char *directory = in_target(deploy, RF_BASE_IMAGES), *list = in_target(deploy, RF_ARTEFACTS_FILE);
    rf_autoguestimages rf_guest_images *images = NULL;
    if (rf_make_dirs(directory, 0755, err) < 0 || rf_guest_images_open(deploy->medium, directory, &images, err) < 0)
        return -1;
    if (copy_due(env, deploy, images, err) < 0 || rf_guest_images_update_pending(images, err) < 0)
        return -1;
    if (deploy->check) /* in the live system, this lane would be idle until the root is unpacked */
        rf_loaders_prepare(env, &(struct rf_loaders){.ids = &deploy->ids, .core = deploy->core});
    return rf_artefacts_leave(deploy->medium, list, err);
}

const struct rf_step_ops rf_step_payload = {.name = "payload",
                                            .probe = payload_probe,
                                            .apply = payload_apply,
                                            .verify = payload_verify};
