/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/toolkit.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <string.h>
#include <sys/sendfile.h>

/* Returns 0 or an errno. The program itself has an empty name, and the vDSO has no path. */
static int link_object(struct dl_phdr_info *object, size_t size, void *directory)
{
    (void)size;
    const char *slash = strrchr(object->dlpi_name, '/');
    if (*object->dlpi_name && !slash)
        return 0;
    rf_autofree char *name = rf_format("%s%s", (const char *)directory, slash ? slash : "/richtfest");
    rf_autofree char *target = realpath(slash ? object->dlpi_name : "/proc/self/exe", NULL);
    return target && symlink(target, name) == 0 ? 0 : errno;
}

int rf_toolkit_write(rf_runner *runner, const char *scratch, int fd, rf_error **err)
{
    rf_autofree char *links = rf_format("%s/toolkit", scratch);
    rf_autotemporary char *archive = rf_format("%s.tar", links);
    if (rf_make_dirs(links, 0700, err) < 0)
        return -1;
    const int failure = dl_iterate_phdr(link_object, links);
    if (failure)
        return rf_fail_errno(err, RF_FAILED, failure, "cannot collect this program's libraries in %s", links);
    if (rf_run_argv(runner, RF_ARGV("tar", "--owner=0", "--group=0", "-chf", archive, "-C", links, "."), err) < 0)
        return -1;
    rf_autofd int source = open(archive, O_RDONLY | O_CLOEXEC);
    ssize_t sent = -1;
    while (source >= 0 && (sent = sendfile(fd, source, NULL, 1 << 20)) > 0)
        ;
    return sent < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot send %s", archive) : 0;
}
