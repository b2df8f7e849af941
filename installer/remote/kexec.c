/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/kexec.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/kexec.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/reboot.h>
#include <sys/statfs.h>
#include <sys/syscall.h>

#define ALTERNATIVES "boot the provider's rescue system, the ISO or iPXE"

enum { LOGOUT_SECONDS = 3, REMOUNT_SECONDS = 2 };

static bool file_contains(const char *sysroot, const char *name, const char *part)
{
    rf_autofree char *path = rf_format("%s%s", sysroot, name), *line = rf_read_line(path);
    return line && strstr(line, part);
}

static bool is_locked_down(const char *sysroot)
{
    static const char file[] = "/sys/kernel/security/lockdown";
    return file_contains(sysroot, file, "[integrity]") || file_contains(sysroot, file, "[confidentiality]");
}

int rf_kexec_explain(const char *sysroot, int errnum, rf_error **err)
{
    if (file_contains(sysroot, "/proc/sys/kernel/kexec_load_disabled", "1"))
        return rf_fail(err, RF_BAD_MACHINE,
                       "kexec is disabled by the sysctl kernel.kexec_load_disabled; remove that setting and reboot, "
                       "or " ALTERNATIVES);
    if (errnum == EKEYREJECTED || errnum == ENOKEY || (errnum == EPERM && is_locked_down(sysroot)))
        return rf_fail(err, RF_BAD_MACHINE,
                       "the running kernel is locked down and does not trust Debian's kernel signature; disable Secure "
                       "Boot, or boot the ISO");
    if (errnum == EPERM)
        return rf_fail(err, RF_BAD_MACHINE,
                       "kexec is not permitted, as in a container; use a dedicated server or a full virtual machine");
    if (errnum == ENOSYS)
        return rf_fail(err, RF_BAD_MACHINE,
                       "the running kernel lacks kexec_file_load, and `kexec --load` is missing or failed; install "
                       "kexec-tools, or " ALTERNATIVES);
    if (errnum == ENOMEM || errnum == EADDRNOTAVAIL)
        return rf_fail(err, RF_BAD_MACHINE, "kexec ran out of memory; stop services on the server, or boot the ISO");
    return rf_fail(err, RF_BAD_MACHINE, "kexec cannot load the kernel: %s; see `dmesg`, or " ALTERNATIVES,
                   strerror(errnum));
}

/* The older kexec_load(2) leaves parsing the kernel to user space. */
static int load_with_tool(rf_runner *runner, const char *kernel, const char *initrd, const char *arguments)
{
    rf_autofree char *line = rf_format("--command-line=%s", arguments);
    rf_autofree char *ramdisk = initrd ? rf_format("--initrd=%s", initrd) : NULL;
    return rf_run_argv(runner, RF_ARGV("kexec", "--load", kernel, line, ramdisk), NULL);
}

int rf_kexec_load(rf_runner *runner, const char *kernel, const char *initrd, const char *arguments, rf_error **err)
{
    rf_autofd int kernel_fd = open(kernel, O_RDONLY | O_CLOEXEC);
    rf_autofd int initrd_fd = initrd ? open(initrd, O_RDONLY | O_CLOEXEC) : -1;
    if (kernel_fd < 0 || (initrd && initrd_fd < 0))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", kernel_fd < 0 ? kernel : initrd);
    const unsigned long flags = initrd ? 0 : KEXEC_FILE_NO_INITRAMFS;
    if (syscall(SYS_kexec_file_load, kernel_fd, initrd_fd, strlen(arguments) + 1, arguments, flags) == 0)
        return 0;
    const int failure = errno;
    if (failure == ENOSYS && load_with_tool(runner, kernel, initrd, arguments) == 0)
        return 0;
    return rf_kexec_explain("", failure, err);
}

static void unload(void)
{
    if (syscall(SYS_kexec_file_load, -1, -1, 0UL, NULL, (unsigned long)KEXEC_FILE_UNLOAD) < 0)
        syscall(SYS_kexec_load, 0UL, 0UL, NULL, 0UL);
}

int rf_kexec_check(rf_runner *runner, const char *kernel, rf_error **err)
{
    if (rf_kexec_load(runner, kernel, NULL, "quiet", err) < 0)
        return -1;
    unload();
    return 0;
}

/* A rescue system has no state to save, and its shutdown can hang once the network under its root is gone. */
static bool needs_clean_shutdown(void)
{
    static const long diskless[] = {TMPFS_MAGIC, RAMFS_MAGIC, OVERLAYFS_SUPER_MAGIC, NFS_SUPER_MAGIC, SQUASHFS_MAGIC};
    struct statfs root;
    if (!rf_exists("/run/systemd/system") || statfs("/", &root) < 0)
        return false;
    for (size_t i = 0; i < RF_COUNT(diskless); i++)
        if (root.f_type == diskless[i])
            return false;
    return true;
}

/* SysRq u remounts all disks read-only, asynchronously. */
static void start_directly(void)
{
    sync();
    rf_autofd int sysrq = open("/proc/sysrq-trigger", O_WRONLY | O_CLOEXEC);
    if (sysrq >= 0 && write(sysrq, "u", 1) == 1)
        sleep(REMOUNT_SECONDS);
    reboot(RB_KEXEC);
}

int rf_kexec_start(rf_runner *runner, rf_error **err)
{
    if (daemon(0, 0) < 0) {
        rf_fail_errno(err, RF_FAILED, errno, "cannot detach from the SSH session");
        unload();
        return -1;
    }
    sleep(LOGOUT_SECONDS);
    const char *const *shutdown =
        RF_ARGV("systemctl", "start", "--no-block", "--job-mode=replace-irreversibly", "kexec.target");
    if (!needs_clean_shutdown() || rf_run_argv(runner, shutdown, NULL) < 0)
        start_directly();
    return 0;
}
