/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The files that make the copied image this node (installer/system/system_files.h and installer/system/trust.h say which). */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/boot/boot_choice.h"
#include "installer/deploy/deploy.h"
#include "installer/deploy/root_network.h"
#include "installer/system/accounts.h"
#include "installer/system/fstab.h"
#include "installer/system/private.h"
#include "installer/system/trust.h"
#include "postinstall/host/admins.h"
#include "postinstall/host/host.h"
#include "raid/inventory/inventory.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

enum { FORMER_MAX = 1 << 20 };

static bool same_text(const char *path, const char *text)
{
    rf_autofree char *found = NULL;
    return rf_read_file(path, 1 << 20, &found, NULL, NULL) == 0 && strcmp(found, text) == 0;
}

/* The kernel's release, from the one file name in the new root's /boot that tells it. */
static int kernel_release(const rf_deploy *deploy, char **ret_release, rf_error **err)
{
    rf_autofree char *boot = rf_deploy_root(deploy, "/boot");
    rf_autodir DIR *dir = opendir(boot);
    if (!dir)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", boot);
    for (struct dirent *entry; (entry = readdir(dir));) {
        if (strncmp(entry->d_name, "vmlinuz-", 8) == 0) {
            *ret_release = rf_strdup(entry->d_name + 8);
            return 0;
        }
    }
    return rf_fail(err, RF_FAILED, "%s contains no kernel; the medium does not hold a Richtfest root file system",
                   boot);
}

struct node_files { /* the fixed ones, and GRUB's configuration */
    struct rf_system_file *files;
    size_t count;
    char *grub;
    struct rf_fstab_kept kept;
};

static void release_files(struct node_files *files)
{
    rf_system_files_free(files->files, files->count);
    free(files->grub);
    rf_fstab_kept_clear(&files->kept);
}

/* People add lines of their own to some of the files. Those of the running root come along into one that is deployed beside it; an ISO that repairs a
 * node writes into the very root that has them. NULL: there is no such file. */
static int read_former(const rf_deploy *deploy, const char *path, char **ret_text, unsigned *ret_mode, rf_error **err)
{
    rf_autofree char *running =
        deploy->beside ? rf_format("/" RF_ROOTS_DIR "/%u%s", deploy->beside->running, path) : NULL;
    rf_autofree char *full = running ? rf_deploy_top(deploy, running) : rf_deploy_root(deploy, path);
    struct stat found;
    *ret_text = NULL;
    if (stat(full, &found) < 0)
        return 0;
    *ret_mode = found.st_mode & 0777;
    return rf_read_file(full, FORMER_MAX, ret_text, NULL, err);
}

/* In a mount namespace of its own: nothing stays mounted, whatever ends it. Both the system and the guests' volume may be mounted elsewhere meanwhile. */
static bool can_be_mounted(void *env, const char *device, const char *type, const char *options)
{
    rf_autofree char *all = rf_format("%s,X-mount.mkdir=0700", options);
    return rf_run_argv(
               ((struct rf_step_env *)env)->runner,
               RF_ARGV("unshare", "--mount", "mount", "--types", type, "--options", all, device, RF_RUN_DIR "/options"),
               NULL) == 0;
}

static int keep_lines(struct rf_step_env *env, const rf_deploy *deploy, struct node_files *files,
                      struct rf_system_file *file, rf_error **err)
{
    rf_autofree char *former = NULL, *own = NULL;
    unsigned mode = file->mode;
    const bool hosts = strcmp(file->path, RF_HOSTS_FILE) == 0;
    if (!hosts && strcmp(file->path, RF_FSTAB_FILE) != 0)
        return 0;
    if (read_former(deploy, file->path, &former, &mode, err) < 0)
        return -1;
    own = file->text;
    file->text =
        hosts ? rf_hosts_text(deploy->profile, former) : rf_fstab_text(own, former, can_be_mounted, env, &files->kept);
    if (files->kept.mounts)
        file->mode &= mode; /* a network share's line may hold its password */
    return 0;
}

static struct rf_system_ids ids_of(const rf_deploy *deploy)
{
    struct rf_system_ids ids = deploy->ids;
    rf_autofree char *private = rf_deploy_state(deploy, &RF_STATE_PRIVATE[strlen(RF_STATE_DIR)]);
    if (rf_exists(private)) /* nodes that an earlier version encrypted have none */
        ids.private_device = deploy->layout->private.device;
    return ids;
}

static int make_files(struct rf_step_env *env, const rf_deploy *deploy, struct node_files *files, rf_error **err)
{
    const struct rf_system_ids ids = ids_of(deploy);
    files->files = rf_system_files(deploy->profile, &ids, &files->count);
    files->grub = rf_node_grub_config(deploy->profile, &deploy->ids);
    for (size_t i = 0; i < files->count; i++)
        if (keep_lines(env, deploy, files, &files->files[i], err) < 0)
            return -1;
    return 0;
}

/* 1: it mounts them, 0: not yet. */
static int share_with(const rf_deploy *deploy, const char *name, bool write, rf_error **err)
{
    struct rf_system_ids ids = ids_of(deploy);
    rf_autofree char *root = rf_format(RF_ROOTS_DIR "/%s", name), *below = rf_format("/%s" RF_FSTAB_FILE, root),
                     *path = rf_deploy_top(deploy, below), *former = NULL;
    RF_CLEANUP(rf_fstab_kept_clear) struct rf_fstab_kept kept = {0};
    struct stat found;
    if (strchr(name, '.') || strcmp(root, deploy->root) == 0 || stat(path, &found) < 0) /* "2.new" is none yet */
        return 1;
    if (rf_read_file(path, FORMER_MAX, &former, NULL, err) < 0)
        return -1;
    ids.root = root;
    rf_autofree char *own = rf_node_fstab(&ids), *text = rf_fstab_text(own, former, NULL, NULL, &kept);
    if (strcmp(text, former) == 0)
        return 1;
    return !write ? 0 : rf_write_file(path, text, strlen(text), found.st_mode & 0777, err) < 0 ? -1 : 1;
}

/* The node's secrets move for all of its roots (installer/system/private.h). One that it falls back to, or that a person goes back to, has to find them, too: or its guests
 * would start with older TPMs, or new ones. */
static int share_private(const rf_deploy *deploy, bool write, rf_error **err)
{
    rf_autofree char *top = rf_deploy_top(deploy, "");
    rf_autonames char **names = rf_deploy_makes_private(deploy) ? rf_sys_names(top, "/" RF_ROOTS_DIR) : NULL;
    int done = 1;
    for (char **name = names; done > 0 && name && *name; name++)
        done = share_with(deploy, *name, write, err);
    return done;
}

/* /boot/NAME -> NAME-RELEASE, where the kernel's packages have not made it yet. */
static int link_kernel(const rf_deploy *deploy, const char *name, const char *release, rf_error **err)
{
    rf_autofree char *below = rf_format("/boot/%s", name);
    rf_autofree char *link = rf_deploy_root(deploy, below);
    rf_autofree char *target = rf_format("%s-%s", name, release);
    if (rf_exists(link))
        return 0;
    unlink(link); /* one that points nowhere */
    if (symlink(target, link) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", link);
    return 0;
}

static bool kernel_is_linked(const rf_deploy *deploy)
{
    rf_autofree char *kernel = rf_deploy_root(deploy, "/boot/vmlinuz"),
                     *initrd = rf_deploy_root(deploy, "/boot/initrd.img");
    return rf_exists(kernel) && rf_exists(initrd);
}

static int link_kernels(const rf_deploy *deploy, rf_error **err)
{
    rf_autofree char *release = NULL;
    if (kernel_is_linked(deploy))
        return 0;
    if (kernel_release(deploy, &release, err) < 0 || link_kernel(deploy, "vmlinuz", release, err) < 0)
        return -1;
    return link_kernel(deploy, "initrd.img", release, err);
}

static enum rf_probe configure_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    RF_CLEANUP(release_files) struct node_files files = {0};
    if (rf_deploy_open(env, deploy, err) < 0 || make_files(env, deploy, &files, err) < 0)
        return RF_PROBE_ERROR;
    rf_autofree char *root = rf_deploy_root(deploy, "");
    if (!kernel_is_linked(deploy) || !rf_trust_is_installed(root, deploy->ca) || !rf_root_network_is_written(deploy))
        return RF_PROBE_TODO;
    for (size_t i = 0; i < files.count; i++) {
        rf_autofree char *path = rf_deploy_root(deploy, files.files[i].path);
        if (!same_text(path, files.files[i].text))
            return RF_PROBE_TODO;
    }
    if (!rf_accounts_exist(root, deploy->profile))
        return RF_PROBE_TODO;
    const int shared = share_private(deploy, false, err);
    if (shared <= 0)
        return shared < 0 ? RF_PROBE_ERROR : RF_PROBE_TODO;
    rf_autofree char *grub = rf_deploy_root(deploy, "/boot/grub/grub.cfg");
    return same_text(grub, files.grub) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int write_one(const rf_deploy *deploy, const char *path, const char *text, unsigned mode, rf_error **err)
{
    rf_autofree char *full = rf_deploy_root(deploy, path);
    rf_autofree char *directory = rf_strdup(full);
    *strrchr(directory, '/') = '\0';
    if (rf_make_dirs(directory, 0755, err) < 0)
        return -1;
    return rf_write_file(full, text, strlen(text), mode, err);
}

/* A root has the accounts from its unpacking, but for those of admins whom the profile has got since. */
static int write_admins(struct rf_step_env *env, const rf_deploy *deploy, rf_error **err)
{
    rf_autofree char *root = rf_deploy_root(deploy, "");
    for (size_t i = 0; i < deploy->profile->node.admins_count; i++) {
        const struct rf_admin *admin = &deploy->profile->node.admins[i];
        rf_autofree char *path = rf_format(RF_SSH_KEYS_DIR "/%s", admin->name);
        rf_autofree char *keys = rf_admin_keys(admin);
        if (write_one(deploy, path, keys, 0644, err) < 0)
            return -1;
    }
    return rf_accounts_make(env->runner, root, deploy->profile, err);
}

static void say_kept(struct rf_step_env *env, const struct rf_fstab_kept *kept)
{
    if (kept->mounts)
        rf_emit_message(env->events, RF_PROGRESS,
                        "custom entries in " RF_FSTAB_FILE
                        " are kept, with 'nofail' so that the node boots without them: %s",
                        kept->mounts);
    if (kept->options)
        rf_emit_message(env->events, RF_PROGRESS, "custom mount options in " RF_FSTAB_FILE " are kept for: %s",
                        kept->options);
    if (kept->refused)
        rf_emit_message(env->events, RF_PROGRESS,
                        "custom mount options in " RF_FSTAB_FILE " prevent mounting and were reset for: %s",
                        kept->refused);
}

static int configure_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_deploy *deploy = arg;
    RF_CLEANUP(release_files) struct node_files files = {0};
    rf_autofree char *root = rf_deploy_root(deploy, ""), *state = rf_deploy_state(deploy, "");
    if (rf_deploy_makes_private(deploy) && rf_private_reserve(state, root, err) < 0)
        return -1;
    if (make_files(env, deploy, &files, err) < 0 || link_kernels(deploy, err) < 0 ||
        write_admins(env, deploy, err) < 0 || rf_timezone_link(root, deploy->profile, err) < 0 ||
        rf_trust_install(root, deploy->ca, err) < 0 || rf_root_network_write(deploy, err) < 0)
        return -1;
    for (size_t i = 0; i < files.count; i++)
        if (write_one(deploy, files.files[i].path, files.files[i].text, files.files[i].mode, err) < 0)
            return -1;
    if (share_private(deploy, true, err) < 0)
        return -1;
    say_kept(env, &files.kept);
    return write_one(deploy, "/boot/grub/grub.cfg", files.grub, 0600, err);
}

const struct rf_step_ops rf_step_configure = {.name = "configure", .probe = configure_probe, .apply = configure_apply};
