/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/image_identity.h"

#include "base/core/memory.h"
#include "postinstall/storage/image.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

struct attribute {
    char *directory, *name;
};

static void attribute_clear(struct attribute *attribute)
{
    free(attribute->directory);
    free(attribute->name);
}

static struct attribute attribute_of(const char *path)
{
    const char *slash = strrchr(path, '/'), *file = slash ? slash + 1 : path;
    return (struct attribute){rf_format("%.*s.", (int)(file - path), path), rf_format("user.richtfest.file.%s", file)};
}

struct rf_image_identity rf_image_identity_of(const char *path)
{
    struct rf_image_identity identity = {""};
    struct statx status = {0};
    const int link = rf_image_on_volume(path) ? AT_SYMLINK_NOFOLLOW : 0; /* a device node is new at each boot */
    if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | link, STATX_INO | STATX_BTIME, &status) == 0)
        snprintf(identity.text, sizeof(identity.text), "%llx-%llx-%x", (unsigned long long)status.stx_ino,
                 (unsigned long long)status.stx_btime.tv_sec, status.stx_btime.tv_nsec);
    return identity;
}

struct rf_image_identity rf_image_identity_displaced(const char *path)
{
    RF_CLEANUP(attribute_clear) struct attribute attribute = attribute_of(path);
    struct rf_image_identity recorded = {""};
    getxattr(attribute.directory, attribute.name, recorded.text, sizeof(recorded.text) - 1);
    return strcmp(recorded.text, rf_image_identity_of(path).text) != 0 ? recorded : (struct rf_image_identity){""};
}

void rf_image_identity_record(const char *path, bool renew)
{
    RF_CLEANUP(attribute_clear) struct attribute attribute = attribute_of(path);
    const struct rf_image_identity identity = rf_image_identity_of(path);
    if (*identity.text)
        setxattr(attribute.directory, attribute.name, identity.text, strlen(identity.text), renew ? 0 : XATTR_CREATE);
}

void rf_image_identity_forget(const char *path)
{
    RF_CLEANUP(attribute_clear) struct attribute attribute = attribute_of(path);
    removexattr(attribute.directory, attribute.name);
}
