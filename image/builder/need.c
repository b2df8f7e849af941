/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/builder/need.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"

#include <string.h>
#include <sys/statvfs.h>

/* Measured: the largest process of a whole build had 0.73 GB; an image that is being made takes 2.6 GB of room. */
#define LANE_MEMORY RF_GIB
#define LANE_ROOM (3 * RF_GIB)

static const struct {
    const char *tool, *package;
} table[] =
    {
        {"bsdtar", "libarchive-tools"}, {"cp", "coreutils"},
        {"mke2fs", "e2fsprogs"},        {"mksquashfs", "squashfs-tools"},
        {"mmdebstrap", "mmdebstrap"},   {"mount", "mount"},
        {"mtools", "mtools"}, /* mformat, mmd and mcopy are links to it */
        {"qemu-img", "qemu-utils"},     {"sfdisk", "fdisk"},
        {"unshare", "util-linux"},      {"xorriso", "xorriso"},
};

static bool in_path(const char *path, const char *tool)
{
    rf_autofree char *copy = rf_format("%s:/usr/sbin:/sbin:/usr/bin:/bin", path ? path : "");
    for (char *rest = copy, *directory; (directory = strsep(&rest, ":"));) {
        rf_autofree char *file = rf_format("%s/%s", directory, tool);
        if (*directory && access(file, X_OK) == 0)
            return true;
    }
    return false;
}

void rf_need_tools(const char *path, rf_problems *problems)
{
    for (size_t i = 0; i < RF_COUNT(table); i++)
        if (!in_path(path, table[i].tool))
            rf_problem(problems, NULL, "%s is missing: apt-get install %s", table[i].tool, table[i].package);
}

void rf_need_root(unsigned user, rf_problems *problems)
{
    if (user != 0)
        rf_problem(problems, NULL,
                   "building an image requires root: its file systems contain device nodes and files of other users");
}

/* The nearest that exists, upwards. */
static char *nearest(const char *directory)
{
    char *path = rf_strdup(directory);
    for (char *slash; !rf_exists(path) && (slash = strrchr(path, '/')) && slash != path;)
        *slash = '\0';
    if (rf_exists(path))
        return path;
    free(path);
    return rf_strdup(*directory == '/' ? "/" : ".");
}

uint64_t rf_need_free(const char *directory)
{
    struct statvfs status;
    rf_autofree char *path = nearest(directory);
    return statvfs(path, &status) < 0 ? UINT64_MAX : (uint64_t)status.f_bavail * status.f_frsize;
}

unsigned rf_need_lanes(long processors, uint64_t memory, uint64_t spare)
{
    const uint64_t most[] = {processors > 0 ? (uint64_t)processors : 1, memory / LANE_MEMORY, 2 + spare / LANE_ROOM};
    uint64_t lanes = most[0];
    for (size_t i = 1; i < RF_COUNT(most); i++)
        lanes = most[i] < lanes ? most[i] : lanes;
    return lanes ? (unsigned)lanes : 1;
}

void rf_need_room(const char *directory, uint64_t bytes, rf_problems *problems)
{
    const uint64_t free_bytes = rf_need_free(directory);
    if (free_bytes >= bytes)
        return;
    rf_autofree char *path = nearest(directory), *there = rf_size_text_versus(free_bytes, bytes),
                     *wanted = rf_size_text_versus(bytes, free_bytes);
    rf_problem(problems, NULL,
               "%s has %s free, but the build may need %s; free some space, or choose other directories with --cache "
               "and --output",
               path, there, wanted);
}

void rf_need_file(const char *path, const char *advice, rf_problems *problems)
{
    if (!rf_exists(path))
        rf_problem(problems, NULL, "%s is missing: %s", path, advice);
}
