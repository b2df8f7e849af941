/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/private.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <sys/stat.h>

static bool has_private(const char *root)
{
    struct stat status;
    rf_autofree char *path = rf_format("%s%s", root, RF_STATE_GUESTS);
    return lstat(path, &status) == 0 && S_ISLNK(status.st_mode);
}

bool rf_private_locked(const char *root)
{
    rf_autofree char *path = rf_format("%s%s", root, RF_STATE_GUESTS);
    return has_private(root) && !rf_exists(path);
}

int rf_private_there(const char *root, rf_error **err)
{
    if (!rf_private_locked(root))
        return 0;
    return rf_fail(
        err, RF_FAILED,
        "the encrypted state (guests, CA and VPN) is unavailable: nothing is mounted at %s, so nothing was created "
        "there. Check with `richtfest status` whether it is locked; `richtfest unlock` unlocks and mounts it",
        RF_STATE_PRIVATE);
}

int rf_private_mounted(const char *root, const char *folder, rf_error **err)
{
    rf_autofree char *path = rf_format("%s%s", root, folder);
    if (!has_private(root) || rf_is_mounted(path))
        return 0;
    return rf_fail(err, RF_FAILED,
                   "nothing is mounted at %s, so keys would be stored unencrypted; nothing was written. Run `richtfest "
                   "unlock` to mount it",
                   folder);
}
