/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/mount.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/command.h"

#include <signal.h>
#include <string.h>
#include <sys/mount.h>

/* restic's default of 5 leaves a link with 50 ms of latency mostly idle. */
#define CONNECTIONS(backend) "--option=" backend ".connections=24"

enum { POLL_MS = 20, EXIT_MS = 3000, INTERRUPTED = 130 };

char *rf_repository_path(const char *stage, const char *snapshot)
{
    return rf_format("%s/repository/ids/%s", stage, snapshot);
}

/* 1 if it is mounted, 0 if restic has ended. */
static int attempt(struct rf_repository_mount *mount, const char *locking, rf_error **err)
{
    rf_autofree char *ready = rf_format("%s/ids", mount->path);
    const char *const *arguments =
        RF_ARGV("mount", locking, CONNECTIONS("rest"), CONNECTIONS("s3"), CONNECTIONS("sftp"), "--tag", RF_RESTIC_TAG,
                "--path-template", "ids/%I", mount->path);
    rf_child_close(&mount->child);
    if (rf_restic_start(mount->restic, arguments, NULL, false, &mount->child, err) < 0)
        return -1;
    while (!rf_exists(ready)) {
        if (rf_child_wait(&mount->child, POLL_MS))
            return 0;
        if (rf_restic_struggles(&mount->child))
            rf_child_kill(&mount->child);
    }
    return 1;
}

static bool lock_refused(const struct rf_child *child)
{
    rf_autofree char *log = rf_child_text(child->log);
    return child->status == RF_RESTIC_LOCKED || strstr(log, "<lock/") || strstr(log, "unable to create lock");
}

int rf_repository_mount(const rf_restic *restic, const char *stage, struct rf_repository_mount *ret_mount,
                        rf_error **err)
{
    *ret_mount = (struct rf_repository_mount){.restic = restic, .path = rf_format("%s/repository", stage)};
    int mounted = rf_make_dirs(ret_mount->path, 0700, err) < 0 ? -1 : attempt(ret_mount, "--retry-lock=0", err);
    if (!mounted && ret_mount->child.status == RF_RESTIC_LOCKED && rf_restic_unlock(restic))
        mounted = attempt(ret_mount, RF_RESTIC_WAIT, err);
    ret_mount->locked = mounted > 0;
    if (!mounted && lock_refused(&ret_mount->child))
        mounted = attempt(ret_mount, "--no-lock", err);
    if (mounted > 0)
        return 0;
    if (!mounted)
        rf_restic_explain(restic, &ret_mount->child, err);
    rf_repository_unmount(ret_mount);
    return -1;
}

void rf_repository_unmount(struct rf_repository_mount *mount)
{
    if (!mount->path)
        return;
    if (mount->child.pid && !mount->child.ended)
        kill(mount->child.pid, SIGINT);
    const bool unlocked = !mount->locked || (rf_child_wait(&mount->child, EXIT_MS) &&
                                             (!mount->child.status || mount->child.status == INTERRUPTED));
    rf_child_close(&mount->child);
    umount2(mount->path, MNT_DETACH);
    if (!unlocked)
        rf_restic_unlock(mount->restic);
    free(mount->path);
    *mount = (struct rf_repository_mount){0};
}
