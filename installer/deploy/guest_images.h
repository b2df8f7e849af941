/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Copies guest images (the base and the recipes' overlays) from a medium into the node's image directory. The base of
 * an earlier medium is kept: it has another name, and that medium's overlays may still use it.
 */
#pragma once

#include "base/core/memory.h"
#include "base/run/step.h"
#include "image/medium/medium.h"

struct rf_guest_image {
    char *name, *from, *to;
    uint64_t size;
    const char *xxh3; /* from the manifest; NULL if it is not listed */
    bool is_base;
    bool exists;  /* the node has a file of that name */
    bool current; /* and it is this medium's version */
};

typedef struct rf_guest_images {
    rf_medium *manifest;
    char *directory;
    struct rf_guest_image *list; /* bases first */
    size_t count;
    uint64_t copied, total; /* bytes, for progress; the caller sets `total` */
    int lock;
} rf_guest_images;

/* Compares the images of the mounted `medium` with those in `directory`. Writes nothing. If the directory exists,
 * waits for its lock and holds it until the result is freed. */
int rf_guest_images_open(const char *medium, const char *directory, rf_guest_images **ret_images, rf_error **err);
void rf_guest_images_free(rf_guest_images *images);
RF_GUARD(rf_guest_images, rf_guest_images_free);
#define rf_autoguestimages RF_CLEANUP(rf_guard_rf_guest_images)

/* Copies one image. It gets its name only after its checksum has been verified, so a failure keeps the old file. */
int rf_guest_images_copy(struct rf_step_env *env, rf_guest_images *images, const struct rf_guest_image *image,
                         rf_error **err);

/* Whether the node lacks an image that the manifest lists. A network medium lists more images than it carries. */
bool rf_guest_images_incomplete(const rf_guest_images *images);

/* Whether an import from this medium is recorded as pending. */
bool rf_guest_images_pending(const rf_guest_images *images);

/* Records an import from this medium as pending if images are missing; otherwise removes this medium's record. */
int rf_guest_images_update_pending(const rf_guest_images *images, rf_error **err);
