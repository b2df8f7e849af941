/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/system/private.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/private.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/vpn.h"
#include "postinstall/secrets/ca.h"
#include "raid/volume/encryption.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* On the volume each has the last part of its name. The admins' passwords are not among them: who unlocks the node needs one, for sudo. */
static const struct {
    const char *path;
    unsigned mode;
} rows[] = {
    {RF_STATE_GUESTS, 0700},
    {RF_STATE_CA, 0700},
    {RF_STATE_VPN, 0750},                  /* postinstall/network/vpn.c gives it to who reads it */
    {RF_PROXY_STATE, 0700},                /* postinstall/network/proxy.c, too */
    {"/var/lib/libvirt/swtpm", 0711},      /* as libvirt makes it */
    {"/var/lib/libvirt/qemu/nvram", 0755}, /* the same */
    {RF_PROXY_TOP, 0755},                  /* the key of Caddy's authority */
};

/*
 * A folder on its way to the volume. It gets its name there (`used`) last, when nobody can write to its place any more. So whatever a kill leaves, and if the
 * node was started in between: a folder with that name may have been in use, and is never replaced; one without is a copy that nobody ever wrote to, and is
 * made anew as long as there is something in its place.
 */
struct folder {
    bool linked;
    unsigned mode;
    char *place; /* where the node looks for it, on the system's array */
    char *fresh; /* on the volume: being copied */
    char *copy;  /* the same, complete */
    char *used;  /* the same, behind its link or mount */
    char *aside; /* beside `place`: what goes there, and afterwards what lay there */
};

static const char *name_of(size_t row)
{
    return strrchr(rows[row].path, '/') + 1;
}

static bool is_linked(size_t row)
{
    return rf_starts_with(rows[row].path, RF_STATE_DIR "/");
}

static struct folder folder_of(size_t row, const char *state, const char *root)
{
    const char *name = name_of(row);
    char *place = is_linked(row) ? rf_format("%s/%s", state, name) : rf_format("%s%s", root, rows[row].path);
    return (struct folder){
        .linked = is_linked(row),
        .mode = rows[row].mode,
        .place = place,
        .fresh = rf_format("%s/private/.%s.new", state, name),
        .copy = rf_format("%s/private/.%s.copy", state, name),
        .used = rf_format("%s/private/%s", state, name),
        .aside = rf_format("%.*s/.%s.aside", (int)(strrchr(place, '/') - place), place, name),
    };
}

static void folders_clear(struct folder (*folders)[RF_COUNT(rows)])
{
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        struct folder *folder = &(*folders)[i];
        free(folder->place);
        free(folder->fresh);
        free(folder->copy);
        free(folder->used);
        free(folder->aside);
    }
}
#define autofolders RF_CLEANUP(folders_clear)

static void list_folders(const char *state, const char *root, struct folder *ret_folders)
{
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        ret_folders[i] = folder_of(i, state, root);
}

static bool is_there(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0;
}

static bool is_link(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISLNK(status.st_mode);
}

static bool is_folder(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static int stop_at_file(const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void)path;
    (void)status;
    (void)where;
    return kind != FTW_D;
}

/* Folders alone are no secret, and nothing that can be lost. What can't be read may be one. */
static bool has_files(const char *path)
{
    return is_folder(path) && nftw(path, stop_at_file, 32, FTW_PHYS) != 0;
}

/* In one stroke. What was there has the other name then. */
static int put(const char *what, const char *where, rf_error **err)
{
    if (renameat2(AT_FDCWD, what, AT_FDCWD, where, is_there(where) ? RENAME_EXCHANGE : 0) == 0)
        return 0;
    return rf_fail_errno(err, RF_FAILED, errno, "cannot move %s to %s", what, where);
}

/* A link that leads nowhere keeps the name free: systemd would make a folder that it is to mount and that is missing, and a guest would start with a new TPM. So it would in
 * an empty one, while the files are still in their place: that gives way to the link. */
static int reserve(const struct folder *folder, rf_error **err)
{
    if (is_there(folder->used) && (!is_folder(folder->used) || has_files(folder->used) || !has_files(folder->place)))
        return 0;
    if (rf_remove_tree(folder->fresh, err) < 0)
        return -1;
    if (symlink("not-complete", folder->fresh) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", folder->fresh);
    return put(folder->fresh, folder->used, err) < 0 ? -1 : rf_remove_tree(folder->fresh, err);
}

/* Both were written to, and only a person knows which one this node has used last. */
static int refuse_both(const struct folder *folder, rf_error **err)
{
    return rf_fail(
        err, RF_BAD_MACHINE,
        "%s and %s contain different files, and either may hold the node's current secrets; nothing was changed. Find "
        "out which one the node used last (`ls -lR`), move the other away (`mv`), and try again",
        folder->place, folder->used);
}

static int check(struct rf_step_env *env, const struct folder *folder, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command compare = {
        .argv = RF_ARGV("diff", "--recursive", "--no-dereference", "--brief", folder->place, folder->used)};
    if (!has_files(folder->place) || !has_files(folder->used))
        return 0;
    if (rf_run_status(env->runner, &compare, &result, err) < 0)
        return -1;
    return result.status ? refuse_both(folder, err) : 0;
}

/* An older copy is made anew: the node may have been started in between, and have written to its place. */
static bool is_to_copy(const struct folder *folder)
{
    if (has_files(folder->place))
        return !has_files(folder->used);
    return is_folder(folder->place) && !rf_exists(folder->used) && !rf_exists(folder->copy);
}

static int copy(struct rf_step_env *env, const struct folder *folder, rf_error **err)
{
    if (rf_remove_tree(folder->fresh, err) < 0)
        return -1;
    if (!is_to_copy(folder))
        return 0;
    return rf_run_argv(env->runner, RF_ARGV("cp", "--archive", "--no-target-directory", folder->place, folder->fresh),
                       err);
}

static int complete(const struct folder *folder, rf_error **err)
{
    if (!rf_exists(folder->fresh))
        return 0;
    if (rf_remove_tree(folder->copy, err) < 0)
        return -1;
    if (rename(folder->fresh, folder->copy) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", folder->fresh);
    return 0;
}

static int flush(const char *path, rf_error **err)
{
    rf_autofd int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || syncfs(fd) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot flush %s", path) : 0;
}

/* Its content first, then its name, and both before anything is removed where it was. */
static int copy_all(struct rf_step_env *env, const struct folder *folders, const char *volume, rf_error **err)
{
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (copy(env, &folders[i], err) < 0)
            return -1;
    if (flush(volume, err) < 0)
        return -1;
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (complete(&folders[i], err) < 0)
            return -1;
    return flush(volume, err);
}

static bool is_moved(const struct folder *folder)
{
    return folder->linked ? is_link(folder->place) : !has_files(folder->place);
}

/* An empty folder for the mount, as the one that is there. */
static int make_alike(const char *path, const char *like)
{
    struct stat status;
    if (stat(like, &status) < 0 || mkdir(path, 0700) < 0 || chown(path, status.st_uid, status.st_gid) < 0)
        return -1;
    return chmod(path, status.st_mode & 07777);
}

/* A node that is started in between must never find a place empty, and make new secrets there. */
static int move(const struct folder *folder, rf_error **err)
{
    rf_autofree char *target = rf_format("private%s", strrchr(folder->used, '/'));
    if (is_moved(folder))
        return 0;
    if (rf_remove_tree(folder->aside, err) < 0)
        return -1;
    if ((folder->linked ? symlink(target, folder->aside) : make_alike(folder->aside, folder->place)) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", folder->aside);
    return put(folder->aside, folder->place, err);
}

/* From now on this volume has the only copy: its header must not be taken for one that nobody has used, and made anew. */
static int move_all(struct rf_step_env *env, const struct rf_layout_encryption *encryption,
                    const struct folder *folders, const char *state, rf_error **err)
{
    bool any = false;
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        any = any || has_files(folders[i].place);
    if (any && rf_encryption_use(env, encryption, err) < 0)
        return -1;
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (move(&folders[i], err) < 0)
            return -1;
    return flush(state, err);
}

static int finish(const struct folder *folder, rf_error **err)
{
    if (!rf_exists(folder->used)) {
        if (!rf_exists(folder->copy) && rf_make_dirs(folder->copy, folder->mode, err) < 0)
            return -1;
        if (put(folder->copy, folder->used, err) < 0)
            return -1;
    }
    unlink(folder->copy); /* what kept the name free */
    return rf_remove_tree(folder->aside, err);
}

int rf_private_reserve(const char *state, const char *root, rf_error **err)
{
    autofolders struct folder folders[RF_COUNT(rows)];
    rf_autofree char *volume = rf_format("%s/private", state);
    list_folders(state, root, folders);
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (reserve(&folders[i], err) < 0)
            return -1;
    return flush(volume, err);
}

int rf_private_furnish(struct rf_step_env *env, const struct rf_layout_encryption *encryption, const char *state,
                       const char *root, rf_error **err)
{
    autofolders struct folder folders[RF_COUNT(rows)];
    rf_autofree char *volume = rf_format("%s/private", state);
    list_folders(state, root, folders);
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (check(env, &folders[i], err) < 0)
            return -1;
    /* again: the volume may be another one than when the fstab was written */
    if (rf_private_reserve(state, root, err) < 0 || copy_all(env, folders, volume, err) < 0 ||
        move_all(env, encryption, folders, state, err) < 0)
        return -1;
    /* the guests' last: by their link a node that is started in between sees that it has to wait (base/core/private.c) */
    for (size_t i = RF_COUNT(rows); i-- > 0;)
        if (finish(&folders[i], err) < 0)
            return -1;
    return 0;
}

bool rf_private_furnished(const char *state, const char *root)
{
    autofolders struct folder folders[RF_COUNT(rows)];
    list_folders(state, root, folders);
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        const struct folder *folder = &folders[i];
        if (!rf_exists(folder->used) || !is_moved(folder) || is_there(folder->aside))
            return false;
    }
    return true;
}

char *rf_private_mounts(const char *device)
{
    char *text = rf_format("%s " RF_STATE_PRIVATE " xfs noatime,nofail,x-systemd.device-timeout=60s 0 0\n", device);
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (!is_linked(i))
            rf_append(&text, RF_STATE_PRIVATE "/%s %s none bind,nofail 0 0\n", name_of(i), rows[i].path);
    return text;
}

bool rf_private_mounts_at(const char *path)
{
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (!is_linked(i) && strcmp(rows[i].path, path) == 0)
            return true;
    return false;
}

const char *rf_private_missing(const char *root)
{
    if (rf_private_locked(root))
        return RF_STATE_PRIVATE;
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (!is_linked(i) && rf_private_mounted(root, rows[i].path, NULL) < 0)
            return rows[i].path;
    return NULL;
}

char *rf_private_needed(void)
{
    char *text = NULL;
    for (size_t i = 0; i < RF_COUNT(rows); i++)
        if (!is_linked(i))
            rf_append(&text, ",x-systemd.requires-mounts-for=%s", rows[i].path);
    return text;
}
