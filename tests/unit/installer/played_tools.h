/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The tools that an installation runs, on the machine of tests/unit/installer/played.h. FAT and XFS are made by the real ones. What takes another
 * kernel (md, LVM, btrfs) or long is played, down to the traces that the steps look for: superblocks, /sys, device nodes, mounts.
 */
#pragma once

#include "tests/unit/installer/played.h"
#include "tests/unit/installer/played_luks.h"

static inline int play_udevadm(struct played *self, const char *const *argv, char **out)
{
    (void)argv;
    (void)out;
    played_udev(self);
    return 0;
}

/* struct mdp_superblock_1 of the kernel's include/uapi/linux/raid/md_p.h, as far as it is looked at. */
static inline void played_superblock(const char *member, const char *const *argv)
{
    uint8_t block[512] = {0xfc, 0x4e, 0x2b, 0xa9, 1};
    NEED(uuid_parse(played_option(argv, "--uuid="), block + 16) == 0);
    strcpy((char *)block + 32, played_option(argv, "--name="));
    block[72] = (uint8_t)atoi(played_option(argv, "--level="));
    block[92] = (uint8_t)atoi(played_option(argv, "--raid-devices="));
    block[144] = 8; /* super_offset, in sectors */
    rf_autofd int fd = open(member, O_WRONLY | O_CLOEXEC);
    NEED(pwrite(fd, block, sizeof(block), 4096) == sizeof(block) && fsync(fd) == 0);
}

static inline bool is_member(const char *word)
{
    return strncmp(word, "/dev/disk/", 10) == 0;
}

static inline const char *md_name(const char *device)
{
    return strcmp(device, RF_SYSTEM_DEVICE) == 0 ? "md127" : "md126";
}

/* The array runs; how many members it is made for stands in the superblock of each. */
static inline void played_run(const char *device, const char *const *argv)
{
    const char *name = md_name(device);
    rf_autofree char *file = rf_format("/arrays/%s", name), *node = rf_format("/dev/%s", name);
    rf_autofree char *link_to = rf_format("../%s", name), *state = rf_format("/sys/block/%s/md/array_state", name);
    uint8_t members = 0;
    for (; *argv; argv++) {
        if (!is_member(*argv))
            continue;
        rf_autofd int fd = open(*argv, O_RDONLY | O_CLOEXEC);
        NEED(pread(fd, &members, 1, 4096 + 92) == 1);
        rf_autofree char *member = played_name(*argv);
        rf_autofree char *holder = rf_format("/sys/class/block/%s/holders/%s", member, name);
        rf_autofree char *slave = rf_format("/sys/block/%s/slaves/%s", name, member);
        NEED(rf_make_dirs(holder, 0755, NULL) == 0 && rf_make_dirs(slave, 0755, NULL) == 0);
    }
    played_put(state, "clean\n");
    played_attribute(name, "md/raid_disks", members);
    played_attribute(name, "size", PLAYED_ARRAY / 512);
    NEED(link(file, node) == 0);
    played_link(link_to, device);
}

static inline int play_mdadm(struct played *self, const char *const *argv, char **out)
{
    (void)out;
    const bool create = strcmp(argv[1], "--create") == 0;
    if (!create && strcmp(argv[1], "--assemble") != 0)
        return 1; /* nothing else is to happen while a node is installed */
    rf_autofree char *file = rf_format("/arrays/%s", md_name(argv[2]));
    if (create) {
        played_put(file, "");
        NEED(truncate(file, (off_t)PLAYED_ARRAY) == 0);
    }
    for (const char *const *word = argv; create && *word; word++)
        if (is_member(*word))
            played_superblock(*word, argv);
    played_wrote(self);
    played_run(argv[2], argv);
    return 0;
}

static inline int play_report(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    const char *name = strrchr(played_option(argv, "--select"), '='); /* "vg_name=rf_1 && lv_name=images" */
    char *found = played_lvm(strcmp(argv[0], "pvs") == 0 ? "group" : name + 1);
    *out = found;
    return found ? 0 : 5;
}

static inline int play_vgcreate(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    while (argv[2])
        argv++;
    played_put("/lvm/group", argv[0]);
    return 0;
}

static inline int play_lvcreate(struct played *self, const char *const *argv, char **out)
{
    (void)out;
    const char *name = played_option(argv, "--name");
    rf_autofree char *device = rf_format("/dev/%s", played_volume_node(name)), *file = rf_format("/lvm/%s", name);
    played_volume(self, name);
    played_discard(device, played_volume_size(name)); /* --wipesignatures */
    played_put(file, name);
    return 0;
}

static inline int play_lvchange(struct played *self, const char *const *argv, char **out)
{
    (void)out;
    const char *path = played_last(argv), *name = strrchr(path, '/') + 1, *node = played_volume_node(name);
    rf_autofree char *link = rf_format("/dev/%s", path), *target = rf_format("../%s", node);
    rf_autofree char *map = rf_format("%.*s-%s", (int)(name - path - 1), path, name);
    rf_autofree char *shown = rf_format("/sys/block/%s/dm/name", node),
                     *uuid = rf_format("/sys/block/%s/dm/uuid", node);
    played_put(shown, map);
    played_put(uuid, "LVM-1");
    played_attribute(node, "size", played_volume_size(name) / 512);
    played_volume(self, name);
    played_link(target, link);
    return 0;
}

static inline int play_mount(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    while (argv[2])
        argv++;
    return played_mount(argv[0], argv[1]) == 0 ? 0 : 32;
}

static inline int play_umount(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    return umount2(argv[1], UMOUNT_NOFOLLOW) == 0 ? 0 : 32;
}

/* A tool of this host, on the device as it is called from outside. */
static inline int play_real(struct played *self, const char *const *argv, char **out)
{
    (void)out;
    const pid_t pid = fork();
    if (pid == 0) {
        char *words[32] = {NULL};
        for (size_t i = 0; argv[i]; i++)
            words[i] = strncmp(argv[i], "/dev/", 5) == 0 ? rf_format("%s%s", self->root, argv[i]) : rf_strdup(argv[i]);
        NEED(fchdir(self->outside) == 0 && chroot(".") == 0);
        const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
        dup2(null, STDOUT_FILENO);
        execvp(words[0], words);
        _exit(127);
    }
    int status;
    NEED(waitpid(pid, &status, 0) == pid);
    played_wrote(self);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

static inline int play_mkfs(struct played *self, const char *const *argv, char **out)
{
    rf_autofree char *files = played_files(played_last(argv));
    NEED(rf_remove_tree(files, NULL) == 0);
    return play_real(self, argv, out);
}

/* struct btrfs_super_block of the kernel's include/uapi/linux/btrfs_tree.h: what libblkid looks at. */
enum { BTRFS_AT = 65536, BTRFS_ID = 32, BTRFS_MAGIC = 64, BTRFS_SECTOR = 144, BTRFS_NODE = 148, BTRFS_LABEL = 299 };

static inline bool played_mounted(const char *files)
{
    rf_autofree char *all = NULL, *root = rf_format("%s ", files);
    NEED(rf_read_file("/proc/self/mountinfo", 1 << 20, &all, NULL, NULL) == 0);
    return strstr(all, root) != NULL;
}

static inline int play_mkfs_btrfs(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    char block[4096] = "";
    rf_autofree char *files = played_files(played_last(argv));
    const uint32_t sector = 4096, node = 16384;
    if (played_mounted(files))
        return 1; /* as the real one does, whatever is said */
    NEED(uuid_parse(played_option(argv, "--uuid"), (unsigned char *)block + BTRFS_ID) == 0);
    memcpy(block + BTRFS_MAGIC, "_BHRfS_M", 8);
    memcpy(block + BTRFS_SECTOR, &sector, sizeof(sector));
    memcpy(block + BTRFS_NODE, &node, sizeof(node));
    rf_autofd int fd = open(played_last(argv), O_WRONLY | O_CLOEXEC);
    NEED(pwrite(fd, block, sizeof(block), BTRFS_AT) == sizeof(block));
    return rf_remove_tree(files, NULL) == 0 ? 0 : 1;
}

/* btrfs subvolume create|delete PATH, btrfs filesystem sync PATH, btrfs filesystem label DEVICE LABEL */
static inline int play_btrfs(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    if (strcmp(argv[2], "create") == 0)
        return mkdir(argv[3], 0755) == 0 ? 0 : 1;
    if (strcmp(argv[2], "delete") == 0)
        return rf_remove_tree(argv[3], NULL) == 0 ? 0 : 1;
    if (strcmp(argv[2], "label") != 0)
        return 0;
    rf_autofd int fd = open(argv[3], O_WRONLY | O_CLOEXEC);
    return pwrite(fd, argv[4], strlen(argv[4]) + 1, BTRFS_AT + BTRFS_LABEL) > 0 ? 0 : 1;
}

static inline int play_unsquashfs(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    static const char *const files[] = {"/boot/vmlinuz-6", "/boot/initrd.img-6", "/usr/share/zoneinfo/Europe/Berlin",
                                        "/etc/passwd"};
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = rf_format("%s%s", played_option(argv, "-dest"), files[i]);
        played_put(path, "root:x:0:0::/root:/bin/sh\n");
    }
    return 0;
}

static inline int play_useradd(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    rf_autofree char *path = rf_format("%s/etc/passwd", played_option(argv, "--root")), *text = NULL;
    NEED(rf_read_file(path, 4096, &text, NULL, NULL) == 0);
    rf_append(&text, "%s:x:1000:1000::/home:/bin/sh\n", played_last(argv));
    played_put(path, text);
    return 0;
}

static inline int play_ssh_keygen(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    rf_autofree char *public = rf_format("%s.pub", played_last(argv));
    played_put(played_last(argv), "private");
    played_put(public, "public");
    return 0;
}

/* Two sectors; the first one says that one more follows (base/tools/bios_boot.c). */
static inline int play_grub_mkimage(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)out;
    char core[1024] = "core";
    core[508] = 1;
    return rf_write_file(played_option(argv, "-o"), core, sizeof(core), 0600, NULL) == 0 ? 0 : 1;
}

static inline int play_nothing(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)argv;
    (void)out;
    return 0;
}

static const struct {
    const char *name;
    int (*play)(struct played *self, const char *const *argv, char **out); /* its exit status, and what it prints */
} played_tools[] = {
    {"udevadm", play_udevadm},
    {"mdadm", play_mdadm},
    {"blkdiscard", play_nothing},
    {"wipefs", play_real},
    {"pvs", play_report},
    {"lvs", play_report},
    {"vgcreate", play_vgcreate},
    {"lvcreate", play_lvcreate},
    {"lvchange", play_lvchange},
    {"mount", play_mount},
    {"umount", play_umount},
    {"mkfs.vfat", play_mkfs},
    {"fatlabel", play_real},
    {"fsck.fat", play_nothing},
    {"mkfs.xfs", play_mkfs},
    {"xfs_admin", play_real},
    {"mkfs.btrfs", play_mkfs_btrfs},
    {"btrfs", play_btrfs},
    {"unsquashfs", play_unsquashfs},
    {"useradd", play_useradd},
    {"ssh-keygen", play_ssh_keygen},
    {"grub-mkimage", play_grub_mkimage},
    {"cryptsetup", play_cryptsetup},
    {"dmsetup", play_dmsetup},
    {"clevis", play_clevis},
    {"age", play_age},
    {"chroot", play_nothing},
    {"sync", play_nothing},
};

static inline int played_runs(rf_runner *runner, const struct rf_command *command, struct rf_result *result,
                              rf_error **err)
{
    struct played *self = (struct played *)runner;
    for (size_t i = 0; i < RF_COUNT(played_tools); i++) {
        if (strcmp(played_tools[i].name, command->argv[0]) != 0)
            continue;
        char *out = NULL;
        self->command = command;
        const int status = played_tools[i].play(self, command->argv, &out);
        *result = (struct rf_result){.status = status, .out = out ? out : rf_strdup(""), .err = rf_strdup("")};
        result->out_size = strlen(result->out);
        return 0;
    }
    return rf_fail(err, RF_FAILED, "nobody plays %s here", command->argv[0]);
}

static inline void played_release(rf_runner *runner)
{
    (void)runner;
}

static const struct rf_runner_ops played_ops = {"played", played_runs, played_release};
