/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "raid/pool/separate.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "raid/disk/bootable.h"
#include "raid/volume/encryption.h"
#include "raid/volume/steps.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

const char *rf_separate_device(const struct rf_layout_disk *disk)
{
    return disk->encryption->parent ? disk->encryption->device : disk->parts[RF_PART_DATA].device;
}

static const char *short_name(const struct rf_layout_disk *disk)
{
    return strrchr(disk->encryption->array, '/') + 1;
}

static int link_in(const char *directory, const struct rf_layout_disk *disk, const char *device, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", directory, short_name(disk));
    if (rf_make_dirs(directory, 0700, err) < 0)
        return -1;
    return symlink(device, path) < 0 && errno != EEXIST ? rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", path)
                                                        : 0;
}

static int link_partition(const struct rf_layout_disk *disk, rf_error **err)
{
    return link_in(RF_POOL_DISKS, disk, disk->parts[RF_PART_DATA].device, err);
}

static int unlock(struct rf_step_env *env, const struct rf_layout_disk *disk, const char *key, rf_error **err)
{
    if (!disk->encryption->parent)
        return 0;
    if (link_partition(disk, err) < 0)
        return -1;
    if ((key && rf_encryption_open(env, disk->encryption, key, NULL) == 0) ||
        rf_encryption_open(env, disk->encryption, NULL, err) == 0)
        return 0;
    return rf_wrap(err,
                   "cannot unlock disk %s (run 'richtfest pool start %s --key' with the key from 'richtfest secrets "
                   "show storage/%s')",
                   disk->name, strrchr(disk->node_id, '/') + 1, short_name(disk));
}

/* A disk without its mark may not be encrypted yet. */
int rf_separate_unlock(struct rf_step_env *env, const rf_layout *layout, const char *key, rf_error **err)
{
    int result = 0;
    for (size_t i = 0; layout && i < layout->disks_count; i++)
        if (layout->disks[i].committed)
            result |= unlock(env, &layout->disks[i], key, result ? NULL : err);
        else
            unlock(env, &layout->disks[i], key, NULL);
    return result;
}

static int encrypt_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_layout_disk *disk = arg;
    return link_partition(disk, err) < 0 ? -1 : rf_step_encryption.apply(env, disk->encryption, err);
}

/* Ceph formats only a device with this label, and so never one that has merely lost its own. */
static int label_apply(struct rf_step_env *env, const void *disk, rf_error **err)
{
    char block[4096] = RF_POOL_UNUSED;
    bool marked = false;
    (void)env;
    if (rf_bootable_read(disk, &marked, err) < 0 || marked)
        return marked ? 0 : -1;
    rf_uuid_random(block + strlen(RF_POOL_UNUSED));
    rf_autofd int fd = open(rf_separate_device(disk), O_WRONLY | O_EXCL | O_SYNC | O_CLOEXEC);
    if (fd < 0 || write(fd, block, sizeof(block)) != sizeof(block))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write to %s", rf_separate_device(disk));
    return 0;
}

static int offer(struct rf_step_env *env, const struct rf_layout_disk *disk, rf_error **err)
{
    bool marked = false;
    if (rf_bootable_read(disk, &marked, err) < 0)
        return -1;
    if (!marked)
        return 0;
    return unlock(env, disk, NULL, err) < 0 ? -1 : link_in(RF_POOL_OSDS, disk, rf_separate_device(disk), err);
}

/* Starts over, because a replacement has the device name of the former disk before it is ready. */
static int offer_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_layout *layout = arg;
    int result = rf_remove_tree(RF_POOL_OSDS, err);
    for (size_t i = 0; layout && i < layout->disks_count; i++)
        result |= offer(env, &layout->disks[i], result ? NULL : err);
    return result;
}

const struct rf_step_ops rf_step_separate_encrypt = {.name = "encryption", .apply = encrypt_apply};
const struct rf_step_ops rf_step_separate_label = {.name = "pool-label", .apply = label_apply};
const struct rf_step_ops rf_step_separate_offer = {.name = "pool-offer", .apply = offer_apply};
