/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/bios_core.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <pthread.h>
#include <string.h>
#include <unistd.h>

struct rf_bios_core {
    pthread_mutex_t lock; /* disks are made bootable side by side */
    char *directory, *image, *config;
    bool begun, made;
};

/* By the process: apt's hook may make one of newer packages while a run is at work. */
rf_bios_core *rf_bios_core_new(const char *directory)
{
    rf_bios_core *core = rf_alloc(sizeof(*core));
    pthread_mutex_init(&core->lock, NULL);
    core->directory = rf_strdup(directory);
    core->image = rf_format("%s/core-%ld.img", directory, (long)getpid());
    core->config = rf_format("%s.cfg", core->image);
    return core;
}

void rf_bios_core_free(rf_bios_core *core)
{
    if (!core)
        return;
    if (core->begun) {
        unlink(core->image);
        unlink(core->config);
    }
    pthread_mutex_destroy(&core->lock);
    free(core->directory);
    free(core->image);
    free(core->config);
    free(core);
}

/* Everything that GRUB needs to read the system volume is inside the core: no module is loaded from the disk. The same modules and the
 * same configuration make the same bytes. */
static int make(rf_bios_core *core, rf_runner *runner, const char *config, rf_error **err)
{
    core->begun = true;
    if (rf_make_dirs(core->directory, 0700, err) < 0 ||
        rf_write_file(core->config, config, strlen(config), 0600, err) < 0)
        return -1;
    return rf_run_argv(runner,
                       RF_ARGV("grub-mkimage", "-O", "i386-pc", "-d", RF_GRUB_PC, "-c", core->config, "-p",
                               "/boot/grub", "-o", core->image, "biosdisk", "part_gpt", "part_msdos", "mdraid1x",
                               "btrfs", "normal", "configfile", "search", "search_fs_uuid", "linux", "echo", "test",
                               "serial", "terminal", "minicmd", "loadenv", "fat", "ls", "cat", "reboot", "halt",
                               "sleep", "true", "regexp", "gzio"),
                       err);
}

const char *rf_bios_core_path(rf_bios_core *core, rf_runner *runner, const char *config, rf_error **err)
{
    pthread_mutex_lock(&core->lock);
    if (!core->made)
        core->made = make(core, runner, config, err) == 0;
    const char *path = core->made ? core->image : NULL;
    pthread_mutex_unlock(&core->lock);
    return path;
}
