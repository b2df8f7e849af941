/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/jail.h"

#include <linux/capability.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Reserved by Debian Policy 9.2.2, so no process shares it. `nobody` would be able to signal dnsmasq. */
enum { JAIL_ID = 65533 };

#define ROOT "/proc" /* a mount point that always exists and hides no image */
#define INPUT "/input"
#define OUTPUT "/output"

static int bind_mount(const char *from, const char *to, unsigned long flags)
{
    if (mount(from, to, NULL, MS_BIND, NULL) < 0)
        return -1;
    return mount(NULL, to, NULL, MS_REMOUNT | MS_BIND | MS_NOSUID | flags, NULL);
}

static int bind_file(const char *from, const char *to, unsigned long flags)
{
    return mknod(to, S_IFREG | 0600, 0) < 0 ? -1 : bind_mount(from, to, MS_NOEXEC | flags);
}

static int enter_root(const struct rf_jail *jail)
{
    if (unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 || mount("tmpfs", ROOT, "tmpfs", 0, "mode=755") < 0)
        return -1;
    if (mkdir(ROOT "/usr", 0755) < 0 || bind_mount("/usr", ROOT "/usr", MS_RDONLY | MS_NODEV) < 0 ||
        symlink("usr/lib", ROOT "/lib") < 0 || symlink("usr/lib64", ROOT "/lib64") < 0 ||
        (jail->input && bind_file(jail->input, ROOT INPUT, MS_RDONLY) < 0) ||
        (jail->output && bind_file(jail->output, ROOT OUTPUT, 0) < 0))
        return -1;
    if (mount(NULL, ROOT, NULL, MS_REMOUNT | MS_RDONLY | MS_NOSUID | MS_NODEV, NULL) < 0 || chroot(ROOT) < 0)
        return -1;
    return chdir("/");
}

/* CAP_DAC_OVERRIDE remains, so that the two files need neither a copy nor another owner. It cannot write through a
 * read-only mount, and unlike CAP_DAC_READ_SEARCH it does not allow open_by_handle_at(2). glibc's wrappers for the ids
 * are not async-signal-safe. */
static int drop_privileges(void)
{
    const unsigned kept = CAP_TO_MASK(CAP_DAC_OVERRIDE);
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {{kept, kept, kept}};
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0 || syscall(SYS_setgroups, 0, NULL) < 0 ||
        syscall(SYS_setresgid, JAIL_ID, JAIL_ID, JAIL_ID) < 0 ||
        syscall(SYS_setresuid, JAIL_ID, JAIL_ID, JAIL_ID) < 0 || syscall(SYS_capset, &header, sets) < 0 ||
        prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_DAC_OVERRIDE, 0, 0) < 0)
        return -1;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}

static int confine(const void *jail)
{
    if (enter_root(jail) < 0 || drop_privileges() < 0)
        return -1;
    return prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0); /* the change of user cleared it */
}

static bool jailed(void)
{
    return geteuid() == 0;
}

const char *rf_jail_input(const struct rf_jail *jail)
{
    return jailed() ? INPUT : jail->input;
}

const char *rf_jail_output(const struct rf_jail *jail)
{
    return jailed() ? OUTPUT : jail->output;
}

void rf_jail_confine(const struct rf_jail *jail, struct rf_command *command)
{
    command->confine = jailed() ? confine : NULL;
    command->confinement = jail;
}

struct rf_jail_grant rf_jail_grant(const char *path, mode_t mode)
{
    struct rf_jail_grant grant = {0};
    struct statfs system;
    if (!path || !jailed() || statfs(path, &system) < 0 || system.f_type != NFS_SUPER_MAGIC ||
        stat(path, &grant.before) < 0 || chown(path, (uid_t)-1, JAIL_ID) < 0)
        return grant;
    grant.path = path;
    chmod(path, grant.before.st_mode | mode);
    return grant;
}

void rf_jail_revoke(const struct rf_jail_grant *grant)
{
    if (grant->path && chmod(grant->path, grant->before.st_mode) == 0 &&
        chown(grant->path, (uid_t)-1, grant->before.st_gid) < 0)
        fprintf(stderr, "richtfest: warning: cannot restore the group of %s\n", grant->path);
}
