/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/deploy/guest_images.h"

#include "base/core/file.h"
#include "postinstall/guest/base_image.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>

/* The manifest's checksum of a verified copy: two versions of an image can have the same size. */
#define DIGEST_ATTRIBUTE "user.richtfest.xxh3"

void rf_guest_images_free(rf_guest_images *images)
{
    if (!images)
        return;
    for (size_t i = 0; i < images->count; i++) {
        free(images->list[i].name);
        free(images->list[i].from);
        free(images->list[i].to);
    }
    if (images->lock >= 0)
        close(images->lock);
    rf_medium_free(images->manifest);
    free(images->list);
    free(images->directory);
    free(images);
}

static bool has_digest(const char *path, const char *digest)
{
    char found[64] = "";
    return getxattr(path, DIGEST_ATTRIBUTE, found, sizeof(found) - 1) > 0 && strcmp(found, digest) == 0;
}

static void add_image(rf_guest_images *images, const char *medium, const char *name)
{
    rf_autofree char *path = rf_format(RF_MEDIUM_GUESTS_DIR "/%s", name);
    const struct rf_payload *payload = rf_medium_payload(images->manifest, path);
    struct rf_guest_image *image = rf_array_add(&images->list, &images->count, sizeof(*image));
    *image = (struct rf_guest_image){.name = rf_strdup(name),
                                     .from = rf_format("%s%s", medium, path),
                                     .to = rf_format("%s/%s", images->directory, name),
                                     .xxh3 = payload ? payload->xxh3 : NULL,
                                     .is_base = rf_medium_common(path)};
    struct stat status;
    image->size = stat(image->from, &status) == 0 ? (uint64_t)status.st_size : 0;
    image->exists = stat(image->to, &status) == 0;
    image->current = image->exists && (uint64_t)status.st_size == image->size &&
                     (!image->xxh3 || has_digest(image->to, image->xxh3));
}

/* An overlay is useless without its base. Small ones come next: the medium may be detached at any time. */
static int copy_order(const void *left, const void *right)
{
    const struct rf_guest_image *a = left, *b = right;
    if (a->is_base != b->is_base)
        return a->is_base ? -1 : 1;
    if (a->size != b->size)
        return a->size < b->size ? -1 : 1;
    return strcmp(a->name, b->name);
}

static int list_images(rf_guest_images *images, const char *medium, rf_error **err)
{
    rf_autofree char *folder = rf_format("%s" RF_MEDIUM_GUESTS_DIR, medium);
    rf_autodir DIR *dir = opendir(folder);
    if (!dir)
        return errno == ENOENT ? 0 : rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", folder);
    for (struct dirent *entry; (entry = readdir(dir));)
        if (entry->d_name[0] != '.')
            add_image(images, medium, entry->d_name);
    if (images->count)
        qsort(images->list, images->count, sizeof(*images->list), copy_order);
    return 0;
}

int rf_guest_images_open(const char *medium, const char *directory, rf_guest_images **ret_images, rf_error **err)
{
    rf_autoguestimages rf_guest_images *images = rf_alloc(sizeof(*images));
    images->directory = rf_strdup(directory);
    /* Without the lock, a background import could overwrite the newer image of a concurrent `root deploy`. */
    images->lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (images->lock >= 0 && TEMP_FAILURE_RETRY(flock(images->lock, LOCK_EX)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot lock %s", directory);
    if (rf_medium_load(medium, &images->manifest, err) < 0 || list_images(images, medium, err) < 0)
        return -1;
    *ret_images = RF_STEAL(images);
    return 0;
}

struct progress {
    struct rf_step_env *env;
    const rf_guest_images *images;
};

static void report(void *data, uint64_t done, uint64_t total)
{
    (void)total;
    const struct progress *self = data;
    rf_step_progress(self->env, self->images->copied + done, self->images->total, "bytes");
}

static int verify(const struct rf_guest_image *image, const char *copy, rf_error **err)
{
    char found[33];
    if (rf_xxh3_file(copy, found, NULL, NULL, err) < 0)
        return -1;
    if (strcmp(found, image->xxh3) != 0)
        return rf_fail(err, RF_FAILED, "the copy of %s has the checksum %s, but the medium's manifest specifies %s",
                       image->from, found, image->xxh3);
    if (setxattr(copy, DIGEST_ATTRIBUTE, found, strlen(found), 0) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot record the checksum of %s", image->to);
    return 0;
}

int rf_guest_images_copy(struct rf_step_env *env, rf_guest_images *images, const struct rf_guest_image *image,
                         rf_error **err)
{
    rf_autotemporary char *copy = rf_format("%s/.%s.new", images->directory, image->name);
    struct progress progress = {env, images};
    const int outcome = rf_copy_file(image->from, copy, 0644, report, &progress, err);
    images->copied += image->size;
    if (outcome < 0 || (image->xxh3 && verify(image, copy, err) < 0))
        return -1;
    if (rename(copy, image->to) < 0 || fsync(images->lock) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", image->to);
    return 0;
}

bool rf_guest_images_incomplete(const rf_guest_images *images)
{
    for (size_t i = 0; i < images->manifest->payloads_count; i++) {
        const char *path = images->manifest->payloads[i].path;
        if (rf_medium_common(path))
            continue;
        rf_autofree char *copy = rf_format("%s%s", images->directory, strrchr(path, '/'));
        if (!rf_exists(copy))
            return true;
    }
    return false;
}

/* Customising an ISO does not change its root, so every copy of one build has the same identity. */
static const char *identity(const rf_guest_images *images)
{
    const struct rf_payload *root = rf_medium_payload(images->manifest, RF_MEDIUM_ROOT_FILE);
    return root && root->sha256 ? root->sha256 : "unknown";
}

bool rf_guest_images_pending(const rf_guest_images *images)
{
    rf_autofree char *path = rf_format("%s/" RF_IMAGES_PENDING, images->directory), *recorded = rf_read_line(path);
    return recorded && strcmp(recorded, identity(images)) == 0;
}

int rf_guest_images_update_pending(const rf_guest_images *images, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/" RF_IMAGES_PENDING, images->directory);
    if (!rf_guest_images_incomplete(images))
        return rf_guest_images_pending(images) ? rf_remove_file(path, err) : 0;
    return rf_write_file(path, identity(images), strlen(identity(images)), 0644, err);
}
