/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A machine to install on, in a root directory of its own. Its disks are loop devices with real partition tables; what the kernel and udev would
 * show of them, and of arrays and volumes on them, lies there in files (/sys, /dev). A run that is killed leaves what it has done. As root only.
 * What runs on it: tests/unit/installer/played_tools.h.
 */
#pragma once

#include "base/core/units.h"
#include "base/run/command.h"
#include "image/medium/medium.h"
#include "raid/disk/layout.h"
#include "raid/inventory/inventory.h"
#include "raid/volume/mounts.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/blkpg.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uuid/uuid.h>

enum { PLAYED_DISKS = 4, PLAYED_BROKEN = 99 };

#ifndef BLKDISCARD /* linux/fs.h does not go with sys/mount.h everywhere */
#define BLKDISCARD _IO(0x12, 119)
#endif

/* Bytes; the images' volume is as much of the data array as the layout gives it. */
#define PLAYED_DISK UINT64_C(1000000000000)
#define PLAYED_ARRAY (10 * RF_GIB)
#define PLAYED_IMAGES (PLAYED_ARRAY / 100 * RF_LAYOUT_IMAGES_PERCENT / (4 * RF_MIB) * (4 * RF_MIB))

/* The second volume of an encrypted machine, as large as raid/disk/layout.c makes it of such a disk. */
#define PLAYED_PRIVATE RF_LAYOUT_PRIVATE

/* Slots and tokens of the encryption: tests/unit/installer/played_luks.h. */
#define PLAYED_LUKS "/luks.json"

/* A disk that no profile means: too small, and full of somebody's data. */
#define PLAYED_OTHER "/dev/vdz"
#define PLAYED_OTHER_SIZE (4 * RF_MIB)

/* Not cmocka's: all this is in a process of its own. */
#define NEED(condition)                                                                                                \
    do {                                                                                                               \
        if (!(condition)) {                                                                                            \
            fprintf(stderr, "%s:%d: %s (%s)\n", __FILE__, __LINE__, #condition, strerror(errno));                      \
            _exit(PLAYED_BROKEN);                                                                                      \
        }                                                                                                              \
    } while (0)

struct played {
    rf_runner runner;
    char *root;   /* as it is seen from outside */
    int outside;  /* the root directory that the real tools run in */
    size_t disks; /* vda, vdb, … */
    char *loops[PLAYED_DISKS +
                3]; /* behind each of them, the images' volume, PLAYED_OTHER, and the second volume: "loop3" */
    const struct rf_command *command; /* that is played */
    const rf_layout *layout;          /* of the run that goes on */
};

/* A file with the folders above it. */
static inline void played_put(const char *path, const char *text)
{
    rf_autofree char *above = rf_strdup(path);
    *strrchr(above, '/') = '\0';
    NEED(rf_make_dirs(*above ? above : "/", 0755, NULL) == 0);
    NEED(rf_write_file(path, text, strlen(text), 0644, NULL) == 0);
}

static inline void played_attribute(const char *name, const char *attribute, uint64_t value)
{
    rf_autofree char *path = rf_format("/sys/block/%s/%s", name, attribute);
    rf_autofree char *text = rf_format("%llu\n", (unsigned long long)value);
    played_put(path, text);
}

/* Whatever stood there before. */
static inline void played_link(const char *target, const char *path)
{
    rf_autofree char *above = rf_strdup(path);
    *strrchr(above, '/') = '\0';
    NEED(rf_make_dirs(above, 0755, NULL) == 0);
    unlink(path);
    NEED(symlink(target, path) == 0);
}

/* The device node `name` of the root, for the device number "7:3". */
static inline void played_node(const char *name, const char *number)
{
    unsigned major, minor;
    rf_autofree char *path = rf_format("/dev/%s", name);
    NEED(number && sscanf(number, "%u:%u", &major, &minor) == 2);
    unlink(path);
    NEED(mknod(path, S_IFBLK | 0600, makedev(major, minor)) == 0);
}

static inline const struct rf_layout_disk *played_disk(const struct played *self, size_t disk)
{
    for (size_t i = 0; i < self->layout->disks_count; i++)
        if (self->layout->disks[i].serial[strlen("RF-D")] == (char)('0' + disk))
            return &self->layout->disks[i];
    return NULL;
}

/* What udev does when the kernel has a new partition. */
static inline void played_partition(const struct played *self, size_t disk, unsigned number)
{
    const char *loop = self->loops[disk], *link_from = played_disk(self, disk)->parts[number - 1].device;
    rf_autofree char *device = rf_sys_text("", "/sys/devices/virtual/block/%s/%sp%u/dev", loop, loop, number);
    if (!device || rf_exists(link_from))
        return;
    rf_autofree char *name = rf_format("vd%c%u", (char)('a' + disk), number);
    rf_autofree char *below = rf_format("vd%c/%s", (char)('a' + disk), name), *node = rf_format("../../%s", name);
    rf_autofree char *path = rf_format("/sys/block/%s", below), *shown = rf_format("/sys/class/block/%s", name);
    static const char *const facts[] = {"start", "size"};
    for (size_t i = 0; i < RF_COUNT(facts); i++)
        played_attribute(below, facts[i],
                         rf_sys_number("", 0, "/sys/devices/virtual/block/%s/%sp%u/%s", loop, loop, number, facts[i]));
    played_attribute(below, "partition", number);
    played_link(path, shown);
    played_node(name, device);
    played_link(node, link_from);
}

static inline void played_udev(const struct played *self)
{
    for (size_t disk = 0; disk < self->disks; disk++)
        for (unsigned number = 1; number <= RF_PARTS; number++)
            played_partition(self, disk, number);
}

/* The kernel's name of a device: "md127" for /dev/md/system. */
static inline char *played_name(const char *device)
{
    rf_autofree char *real = realpath(device, NULL);
    NEED(real);
    return rf_strdup(strrchr(real, '/') + 1);
}

/* In the place of the C library's. The program has the kernel forget what it has read of a disk each time it looks, because some write past that
 * (raid/inventory/disk_probe.c); here they say when they do, and the disks are read once. */
int posix_fadvise(int fd, off_t offset, off_t length, int advice)
{
    (void)fd;
    (void)offset;
    (void)length;
    (void)advice;
    return 0;
}

static inline void played_wrote(const struct played *self)
{
    for (size_t disk = 0; disk < self->disks; disk++) {
        rf_autofree char *path = rf_format("/dev/vd%c", (char)('a' + disk));
        rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
        NEED(ioctl(fd, BLKFLSBUF, 0) == 0);
    }
}

static inline char *played_lvm(const char *what)
{
    rf_autofree char *path = rf_format("/lvm/%s", what);
    return rf_read_line(path);
}

static inline const char *played_last(const char *const *argv)
{
    while (argv[1])
        argv++;
    return *argv;
}

/* What stands behind an option, in its word ("--uuid=") or in the next. */
static inline const char *played_option(const char *const *argv, const char *option)
{
    const size_t length = strlen(option);
    for (; *argv; argv++)
        if (strncmp(*argv, option, length) == 0)
            return option[length - 1] == '=' ? *argv + length : argv[1];
    return "";
}

static inline void played_discard(const char *device, uint64_t size)
{
    uint64_t all[2] = {0, size};
    rf_autofd int fd = open(device, O_RDWR | O_CLOEXEC);
    NEED(ioctl(fd, BLKDISCARD, all) == 0);
}

/* What the kernel calls a volume. */
static inline const char *played_volume_node(const char *volume)
{
    return strcmp(volume, "images") == 0 ? "dm-0" : "dm-1";
}

static inline uint64_t played_volume_size(const char *volume)
{
    return strcmp(volume, "images") == 0 ? PLAYED_IMAGES : PLAYED_PRIVATE;
}

/* The kernel has the volume. */
static inline void played_volume(const struct played *self, const char *volume)
{
    const size_t loop = self->disks + (strcmp(volume, "images") == 0 ? 0 : 2);
    rf_autofree char *number = rf_sys_text("", "/sys/devices/virtual/block/%s/dev", self->loops[loop]);
    played_node(played_volume_node(volume), number);
}

/* The files of the file system on that device. Each of the devices has one. */
static inline char *played_files(const char *device)
{
    rf_autofree char *name = played_name(device);
    return rf_format("/content/%s", name);
}

static inline int played_mount(const char *device, const char *where)
{
    rf_autofree char *files = played_files(device);
    NEED(rf_make_dirs(files, 0755, NULL) == 0 && rf_make_dirs(where, 0755, NULL) == 0);
    return (int)syscall(SYS_mount, files, where, NULL, MS_BIND, NULL);
}

/* In the place of the C library's: the kernel of this host may not know FAT. */
int mount(const char *source, const char *target, const char *type, unsigned long flags, const void *data)
{
    if (type && strcmp(type, "vfat") == 0)
        return played_mount(source, target);
    return (int)syscall(SYS_mount, source, target, type, flags, data);
}

/* A device over arrays or disks is gone from the kernel; what it holds stays. */
static inline void played_gone(const struct played *self, const char *name)
{
    rf_autofree char *shown = rf_format("/sys/block/%s", name), *node = rf_format("/dev/%s", name);
    rf_remove_tree(shown, NULL);
    unlink(node);
    for (size_t disk = 0; disk < self->disks; disk++)
        for (unsigned number = 1; number <= RF_PARTS; number++) {
            rf_autofree char *holder =
                rf_format("/sys/class/block/vd%c%u/holders/%s", (char)('a' + disk), number, name);
            rmdir(holder);
        }
}

/* The machine starts again: nothing is mounted, no array runs. */
static inline void played_restart(const struct played *self)
{
    static const char *const devices[] = {"dm-0", "dm-1", "dm-9", "md126", "md127"};
    rf_autofree char *group = played_lvm("group"), *links = rf_format("/dev/%s", group ? group : "none");
    NEED(rf_target_close("/target", NULL) == 0 && rf_target_close("/run", NULL) == 0);
    for (size_t i = 0; i < RF_COUNT(devices); i++)
        played_gone(self, devices[i]);
    rf_remove_tree("/dev/md", NULL);
    rf_remove_tree("/dev/mapper", NULL);
    rf_remove_tree(links, NULL);
    rf_remove_tree("/run/richtfest", NULL);
}

/* As from the factory, and started again. */
static inline void played_blank(const struct played *self)
{
    static const char *const kept[] = {"/arrays", "/lvm", "/content", "/dev/disk", PLAYED_LUKS};
    played_restart(self);
    for (size_t i = 0; i < RF_COUNT(kept); i++)
        NEED(rf_remove_tree(kept[i], NULL) == 0);
    for (size_t disk = 0; disk < self->disks; disk++) {
        rf_autofree char *path = rf_format("/dev/vd%c", (char)('a' + disk));
        rf_autofd int fd = open(path, O_RDWR | O_CLOEXEC);
        for (int number = 1; number <= RF_PARTS; number++) {
            struct blkpg_partition part = {.pno = number};
            struct blkpg_ioctl_arg order = {.op = BLKPG_DEL_PARTITION, .datalen = sizeof(part), .data = &part};
            rf_autofree char *shown =
                rf_format("/sys/block/vd%c/vd%c%d", (char)('a' + disk), (char)('a' + disk), number);
            NEED(ioctl(fd, BLKPG, &order) == 0 || errno == ENXIO);
            rf_remove_tree(shown, NULL);
        }
        played_discard(path, PLAYED_DISK);
    }
}

/* "loop3", for a new sparse file of that name; it goes with the last descriptor, which this process keeps. NULL: none to be had. */
static inline char *played_loop(const char *top, const char *name, uint64_t size)
{
    rf_autofree char *file = rf_format("%s/%s", top, name), *out = NULL;
    played_put(file, "");
    NEED(truncate(file, (off_t)size) == 0);
    rf_autorunner rf_runner *real = rf_runner_real();
    if (rf_run_output(real, RF_ARGV("losetup", "--find", "--show", file), &out, NULL) < 0)
        return NULL;
    out[strcspn(out, "\n")] = '\0';
    NEED(open(out, O_RDONLY | O_CLOEXEC) >= 0);
    rf_run_argv(real, RF_ARGV("losetup", "--detach", out), NULL);
    return rf_strdup(strrchr(out, '/') + 1);
}

/* What the kernel's own directories are in there. It is a mount itself, as each root directory is. */
static inline void played_mounts(const char *root)
{
    static const struct {
        const char *from, *to, *type;
    } trees[] = {{"/proc", "/proc", NULL},
                 {"/sys", "/sys", NULL},
                 {"none", "/sys/block", "tmpfs"},
                 {"none", "/sys/class/block", "tmpfs"}};
    NEED(rf_make_dirs(root, 0755, NULL) == 0 && mount(root, root, NULL, MS_BIND, NULL) == 0);
    for (size_t i = 0; i < RF_COUNT(trees); i++) {
        rf_autofree char *to = rf_format("%s%s", root, trees[i].to);
        NEED(trees[i].type || rf_make_dirs(to, 0755, NULL) == 0);
        NEED(mount(trees[i].from, to, trees[i].type, trees[i].type ? 0 : MS_BIND | MS_REC, NULL) == 0);
    }
}

/* The medium, and what this system's packages have of boot loaders. */
static inline void played_files_of_the_system(void)
{
    static const char *const loaders[] = {"/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed",
                                          "/usr/lib/shim/mmx64.efi.signed", "/usr/lib/shim/shimx64.efi.signed"};
    char boot[512] = "boot", xxh3[33];
    for (size_t i = 0; i < RF_COUNT(loaders); i++)
        played_put(loaders[i], loaders[i]);
    played_put("/usr/lib/grub/i386-pc/boot.img", "");
    NEED(rf_write_file("/usr/lib/grub/i386-pc/boot.img", boot, sizeof(boot), 0644, NULL) == 0);
    played_put("/medium" RF_MEDIUM_ROOT_FILE, "squashfs");
    played_put("/medium" RF_MEDIUM_GUESTS_DIR "/base-1.qcow2", "base");
    NEED(rf_xxh3_file("/medium" RF_MEDIUM_ROOT_FILE, xxh3, NULL, NULL, NULL) == 0);
    rf_autofree char *manifest =
        rf_format("{\"richtfest\":1,\"version\":\"0\",\"kernel\":\"6\",\"payloads\":[{\"path\":\"%s\","
                  "\"size\":8,\"sha256\":\"%064d\",\"xxh3\":\"%s\"}]}",
                  RF_MEDIUM_ROOT_FILE, 0, xxh3);
    played_put("/medium" RF_MEDIUM_MANIFEST_FILE, manifest);
}

/* What the kernel shows of a disk. */
static inline void played_whole(const char *loop, const char *name, const char *serial, uint64_t size)
{
    rf_autofree char *shown = rf_format("/sys/block/%s", name), *link_from = rf_format("/sys/class/block/%s", name);
    rf_autofree char *number = rf_sys_text("", "/sys/devices/virtual/block/%s/dev", loop);
    rf_autofree char *serial_path = rf_format("%s/serial", shown), *number_path = rf_format("%s/dev", shown);
    played_put(serial_path, serial);
    played_put(number_path, number);
    played_attribute(name, "size", size / 512);
    played_node(name, number);
    played_link(shown, link_from);
}

static inline void played_other(const struct played *self)
{
    static const char text[] = "somebody's data";
    played_whole(self->loops[self->disks + 1], strrchr(PLAYED_OTHER, '/') + 1, "RF-OTHER", PLAYED_OTHER_SIZE);
    rf_autofd int fd = open(PLAYED_OTHER, O_WRONLY | O_CLOEXEC);
    NEED(write(fd, text, sizeof(text)) == sizeof(text) && fsync(fd) == 0);
}

static inline bool played_loops(struct played *self, const char *top)
{
    for (size_t i = 0; i < self->disks + 3; i++) {
        rf_autofree char *name = rf_format("disk-%zu", i);
        const uint64_t behind[] = {PLAYED_IMAGES, PLAYED_OTHER_SIZE, PLAYED_PRIVATE};
        const uint64_t size = i < self->disks ? PLAYED_DISK : behind[i - self->disks];
        self->loops[i] = played_loop(top, name, size);
        if (!self->loops[i])
            return false;
    }
    return true;
}

/* This process goes into it for good. False where no loop device is to be had. `top`: an empty directory. */
static inline bool played_enter(struct played *self, const char *top, size_t disks)
{
    self->root = rf_format("%s/root", top);
    self->disks = disks;
    NEED(unshare(CLONE_NEWNS) == 0 && mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
    NEED(mount("none", top, "tmpfs", 0, NULL) == 0);
    if (!played_loops(self, top))
        return false;
    played_mounts(self->root);
    self->outside = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    NEED(chroot(self->root) == 0 && chdir("/") == 0 && mkdir("/dev", 0755) == 0);
    for (size_t i = 0; i < disks; i++) {
        rf_autofree char *name = rf_format("vd%c", (char)('a' + i)), *serial = rf_format("RF-D%zu", i);
        played_whole(self->loops[i], name, serial, PLAYED_DISK);
    }
    played_other(self);
    played_files_of_the_system();
    played_blank(self); /* the kernel keeps partitions of a loop device's last user */
    return true;
}
