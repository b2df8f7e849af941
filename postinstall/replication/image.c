/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/replication/image.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

enum { SLOW_SECONDS = 24 * 3600 };

static int run_slow(rf_runner *runner, const char *const *argv, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    return rf_run(runner, &(struct rf_command){.argv = argv, .seconds = SLOW_SECONDS}, &result, err);
}

int rf_image_reflink(const char *from, const char *to, rf_error **err)
{
    rf_autofd int original = open(from, O_RDONLY | O_CLOEXEC);
    rf_autofd int clone = original < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (clone >= 0 && ioctl(clone, FICLONE, original) == 0)
        return 1;
    const int cause = errno;
    if (clone >= 0 && unlink(to) == 0 && (cause == EOPNOTSUPP || cause == EINVAL || cause == ENOTTY))
        return 0;
    return rf_fail_errno(err, RF_FAILED, cause, "cannot clone %s", from);
}

int rf_image_copy(rf_runner *runner, const char *from, const char *to, rf_error **err)
{
    rf_autotemporary char *partial = rf_format("%s.partial", to);
    if (run_slow(runner, RF_ARGV("cp", "--sparse=always", "--", from, partial), err) < 0)
        return -1;
    return rename(partial, to) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", partial) : 0;
}

int rf_image_create(rf_runner *runner, const char *path, uint64_t size, rf_error **err)
{
    rf_autofree char *bytes = rf_format("%" PRIu64, size);
    return run_slow(runner, RF_ARGV("qemu-img", "create", "-q", "-f", "qcow2", path, bytes), err);
}

int rf_image_fit(rf_runner *runner, const char *path, uint64_t size, rf_error **err)
{
    rf_autofree char *bytes = rf_format("%" PRIu64, size);
    rf_autojson json_t *info = rf_image_info(runner, path, false, err);
    if (!info)
        return -1;
    const json_t *details = json_object_get(json_object_get(info, "format-specific"), "data");
    size_t index;
    json_t *item;
    json_array_foreach(json_object_get(details, "bitmaps"), index, item)
    {
        const char *name = rf_json_string(item, "name");
        if (run_slow(runner, RF_ARGV("qemu-img", "bitmap", "--remove", "-f", "qcow2", "--", path, name), err) < 0)
            return -1;
    }
    json_array_foreach(json_object_get(info, "snapshots"), index, item)
    {
        if (run_slow(runner, RF_ARGV("qemu-img", "snapshot", "-d", rf_json_string(item, "name"), path), err) < 0)
            return -1;
    }
    if ((uint64_t)rf_json_integer(info, "virtual-size", 0) == size)
        return 0;
    return run_slow(runner, RF_ARGV("qemu-img", "resize", "-q", "--shrink", "-f", "qcow2", path, bytes), err);
}
