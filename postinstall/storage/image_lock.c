/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/image_lock.h"

#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* The bytes that QEMU's block/file-posix.c locks. */
enum { WRITES = 101, FORBIDS_WRITERS = 201 };

int rf_image_lock(struct rf_image_locks *locks, const char *path, rf_error **err)
{
    struct flock own = {.l_type = F_RDLCK, .l_start = FORBIDS_WRITERS, .l_len = 1};
    struct flock writer = {.l_type = F_WRLCK, .l_start = WRITES, .l_len = 1};
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0)
        *(int *)rf_array_add(&locks->fds, &locks->count, sizeof(fd)) = fd;
    if (fd < 0 || fcntl(fd, F_OFD_SETLK, &own) < 0 || fcntl(fd, F_OFD_GETLK, &writer) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot lock %s", path);
    if (writer.l_type != F_UNLCK)
        return rf_fail(err, RF_FAILED, "another process is writing to %s; try again when it has ended", path);
    return 0;
}

void rf_image_unlock_all(struct rf_image_locks *locks)
{
    while (locks->count)
        close(locks->fds[--locks->count]);
    free(RF_STEAL(locks->fds));
}
