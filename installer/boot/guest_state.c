/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/boot/guest_state.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "installer/system/private.h"
#include "postinstall/model/record.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* {"root": the boot environment with the current state, "trial": the boot counting during which that was recorded} */
#define FETCHES "/usr/lib/systemd/system/richtfest-carry.service"

enum { COPY_SECONDS = 3600 };

static const char *const folders[] = {
    "/etc/libvirt/qemu",           "/etc/libvirt/storage",           "/etc/libvirt/secrets",
    "/var/lib/libvirt/qemu/nvram", "/var/lib/libvirt/qemu/snapshot", "/var/lib/libvirt/qemu/checkpoint",
    "/var/lib/libvirt/qemu/save", /* resuming outdated memory would corrupt the guest's disk */
    "/var/lib/libvirt/swtpm",
};

static int copy_folder(rf_runner *runner, const char *source, const char *target, rf_error **err)
{
    rf_autofree char *fresh = rf_format("%s.rf-new", target), *above = rf_strdup(target);
    rf_autoresult struct rf_result result = {0};
    const struct rf_command copy = {
        .argv = RF_ARGV("cp", "--archive", "--reflink=auto", "--no-target-directory", source, fresh),
        .seconds = COPY_SECONDS};
    if (!rf_exists(source))
        return rf_remove_tree(target, err);
    *strrchr(above, '/') = '\0';
    if (rf_make_dirs(above, 0755, err) < 0 || rf_remove_tree(fresh, err) < 0 || rf_run(runner, &copy, &result, err) < 0)
        return -1;
    rf_autofd int fd = open(above, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || syncfs(fd) < 0 ||
        renameat2(AT_FDCWD, fresh, AT_FDCWD, target, rf_exists(target) ? RENAME_EXCHANGE : 0) < 0 || fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot replace %s", target);
    return rf_remove_tree(fresh, err);
}

int rf_guest_state_copy(rf_runner *runner, const char *from, const char *to, bool encrypted, rf_error **err)
{
    for (size_t i = 0; i < RF_COUNT(folders); i++) {
        rf_autofree char *source = rf_format("%s%s", from, folders[i]), *target = rf_format("%s%s", to, folders[i]);
        if (!(encrypted && rf_private_mounts_at(folders[i])) && copy_folder(runner, source, target, err) < 0)
            return rf_wrap(err, "cannot copy %s between boot environments", folders[i]);
    }
    return 0;
}

static char *root_path(const char *top, unsigned number, const char *path)
{
    return rf_format("%s/" RF_ROOTS_DIR "/%u%s", top, number, path);
}

static int copy_between(rf_runner *runner, const char *top, const char *root, unsigned from, unsigned to,
                        rf_error **err)
{
    rf_autofree char *source = root_path(top, from, ""), *target = root_path(top, to, "");
    rf_autofree char *private = rf_format("%s" RF_STATE_PRIVATE, root);
    return rf_guest_state_copy(runner, source, target, rf_exists(private), err);
}

static bool fetches(const char *top, unsigned number)
{
    rf_autofree char *unit = root_path(top, number, FETCHES);
    return rf_exists(unit);
}

static json_t *holder(const char *root)
{
    return rf_record_load(rf_record(root, RF_REC_STATE_HOLDER, NULL));
}

static int set_holder(const char *root, unsigned number, const char *trial, rf_error **err)
{
    rf_autojson json_t *json = json_pack("{s:i,s:s}", "root", (int)number, "trial", trial);
    return rf_record_save(rf_record(root, RF_REC_STATE_HOLDER, NULL), json, err);
}

unsigned rf_guest_state_holder(const char *root)
{
    rf_autojson json_t *recorded = holder(root);
    return (unsigned)rf_json_integer(recorded, "root", 0);
}

/* An older release records nothing when it runs. But a switch is always tried against the running boot environment. */
static unsigned source_of(const char *top, const char *root, const rf_roots *roots)
{
    rf_autojson json_t *recorded = holder(root);
    const bool first_boot = rf_roots_on_trial(roots) && !rf_json_is(recorded, "trial", roots->choice.trial);
    if (first_boot && !fetches(top, roots->choice.before))
        return roots->choice.before;
    return rf_guest_state_holder(root);
}

int rf_guest_state_fetch(rf_runner *runner, const char *top, const char *root, const rf_roots *roots, rf_error **err)
{
    const unsigned source = source_of(top, root, roots);
    if (source != roots->running && rf_roots_find(roots, source) &&
        copy_between(runner, top, root, source, roots->running, err) < 0)
        return -1;
    return set_holder(root, roots->running, rf_roots_on_trial(roots) ? roots->choice.trial : "", err);
}

int rf_guest_state_push(rf_runner *runner, const char *top, const char *root, const rf_roots *roots, unsigned number,
                        rf_error **err)
{
    if (number == roots->running || !rf_roots_find(roots, number) || fetches(top, number) ||
        rf_guest_state_holder(root) != roots->running)
        return 0;
    return copy_between(runner, top, root, roots->running, number, err);
}

int rf_guest_state_leave(rf_runner *runner, const char *top, const char *root, const rf_roots *roots, rf_error **err)
{
    const unsigned next = roots->choice.root;
    if (rf_guest_state_push(runner, top, root, roots, next, err) < 0 ||
        (*roots->choice.trial && rf_guest_state_push(runner, top, root, roots, roots->choice.before, err) < 0))
        return -1;
    if (next == roots->running || fetches(top, next) || rf_guest_state_holder(root) != roots->running)
        return 0;
    return set_holder(root, next, "", err);
}
