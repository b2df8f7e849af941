/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Cloning and resizing of qcow2 images. */
#include "postinstall/guest/disk.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "base/tools/qemu_img.h"
#include "postinstall/guest/base_image.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/guest/fetch.h"
#include "postinstall/guest/grow.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/bitmap.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/image_identity.h"
#include "postinstall/model/lineage.h"
#include "postinstall/model/location.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/model/restoring.h"
#include "postinstall/secrets/handed_over.h"
#include "postinstall/storage/image.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>

enum { CONVERT_SECONDS = 3600 };

/* What qemu-img knows of an image; works while a guest has it open. */
static json_t *image_info(struct rf_step_env *env, const char *path, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_run_output(env->runner, RF_ARGV("qemu-img", "info", "--force-share", "--output=json", path), &text, err) < 0)
        return NULL;
    json_t *info = json_loads(text, 0, NULL);
    if (!info)
        rf_fail(err, RF_FAILED, "qemu-img info %s: the output is not JSON", path);
    return info;
}

static enum rf_probe disk_probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (rf_disk_may(guest, err) < 0 || rf_data_disks_listed(guest, err) < 0)
        return RF_PROBE_ERROR;
    if (!rf_exists(disks.items[0].path))
        return RF_PROBE_TODO;
    if (rf_guest_restoring(guest)) /* it cannot grow until then */
        return RF_PROBE_DONE;
    rf_autojson json_t *info = image_info(env, disks.items[0].path, err);
    if (!info)
        return RF_PROBE_ERROR;
    return (uint64_t)rf_json_integer(info, "virtual-size", 0) >= guest->disk ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static void copy_progress(void *data, uint64_t done, uint64_t total)
{
    rf_step_progress(data, done, total, "bytes");
}

/* 0 cloned, 1 this file system can't. */
static int clone_file(const char *from, const char *to, rf_error **err)
{
    rf_autofd int source = open(from, O_RDONLY | O_CLOEXEC);
    if (source < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open base image %s", from);
    rf_autofd int target = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (target < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", to);
    return ioctl(target, FICLONE, source) == 0 && fsync(target) == 0 ? 0 : 1;
}

int rf_disk_measure(rf_runner *runner, const char *format, const char *from, uint64_t *ret_needed, rf_error **err)
{
    rf_autofree char *text = NULL;
    const char *const *argv = format
                                  ? RF_ARGV("qemu-img", "measure", "--output=json", "-f", format, "-O", "qcow2", from)
                                  : RF_ARGV("qemu-img", "measure", "--output=json", "-O", "qcow2", from);
    if (rf_run_output(runner, argv, &text, err) < 0)
        return -1;
    rf_autojson json_t *answer = json_loads(text, 0, NULL);
    *ret_needed = (uint64_t)rf_json_integer(answer, "required", 0);
    return *ret_needed ? 0 : rf_fail(err, RF_FAILED, "qemu-img measure %s: the output lacks the required size", from);
}

/* A recipe's image holds only what differs from the base of all, which lies beside it: both are written out as one disk. An image
 * that asks for any other file of this node (an image from elsewhere could) would put that file into the guest. */
static int flatten(struct rf_step_env *env, const struct rf_node_guest *guest, const char *from, const char *base,
                   const char *to, rf_error **err)
{
    uint64_t needed;
    rf_autopoolshare struct rf_pool_share share = {0};
    if (strchr(base, '/') || strchr(base, ':'))
        return rf_fail(err, RF_FAILED, "cannot use image %s: its backing file '%s' is not in the same directory", from,
                       base);
    rf_autofree char *beside = rf_format("%.*s/%s", (int)(strrchr(from, '/') - from), from, base);
    if (!rf_exists(beside))
        return rf_fail(err, RF_FAILED,
                       "image %s needs the backing file %s, which is not on this node; copy both from the ISO", from,
                       beside);
    if (rf_disk_measure(env->runner, NULL, from, &needed, err) < 0 ||
        rf_pool_need(env, guest->node, to, needed, &share, err) < 0)
        return -1;
    const struct rf_command command = {.argv = RF_ARGV("qemu-img", "convert", "-p", "-O", "qcow2", from, to),
                                       .seconds = CONVERT_SECONDS,
                                       .on_output = rf_qemu_img_progress,
                                       .data = env};
    rf_autoresult struct rf_result result = {0};
    return rf_run(env->runner, &command, &result, err);
}

static int convert(struct rf_step_env *env, const char *format, const char *from, const char *to, rf_error **err)
{
    const struct rf_command command = {.argv =
                                           RF_ARGV("qemu-img", "convert", "-p", "-f", format, "-O", "qcow2", from, to),
                                       .seconds = CONVERT_SECONDS,
                                       .on_output = rf_qemu_img_progress,
                                       .data = env};
    rf_autoresult struct rf_result result = {0};
    return rf_run(env->runner, &command, &result, err);
}

/* Version 2 of qcow2 can't be resized any more once it has snapshots (QEMU's block/qcow2.c): such a disk could never grow. */
static int modernise(struct rf_step_env *env, const char *path, rf_error **err)
{
    return rf_run_argv(env->runner, RF_ARGV("qemu-img", "amend", "-f", "qcow2", "-o", "compat=1.1", path), err);
}

/* An image from elsewhere: its format is what the settings say, and its header was read before any tool opens it. */
static int copy_fetched(struct rf_step_env *env, const struct rf_node_guest *guest, const char *to, rf_error **err)
{
    rf_autofree char *from = rf_guest_fetched_path(guest);
    uint64_t size = 0;
    if (rf_fetch_inspect(guest, &size, err) < 0 || rf_image_allocate(to, MAX(size, guest->disk), 0, err) < 0)
        return -1;
    if (guest->recipe->fetch.installer) /* a blank disk, which the caller grows */
        return rf_run_argv(env->runner, RF_ARGV("qemu-img", "create", "-q", "-f", "qcow2", to, "1M"), err);
    const bool converts = strcmp(rf_guest_fetch_format(guest), "raw") == 0 || rf_image_on_volume(to);
    const int cloned = converts ? 1 : clone_file(from, to, err);
    if (cloned <= 0)
        return cloned;
    struct stat status;
    rf_autopoolshare struct rf_pool_share share = {0};
    if (stat(from, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot stat %s", from);
    /* where blocks can't be shared it takes room of its own; stat(2) counts in 512 bytes, whatever the file system's block is */
    if (rf_pool_need(env, guest->node, to, (uint64_t)status.st_blocks * 512, &share, err) < 0)
        return -1;
    return converts ? convert(env, rf_guest_fetch_format(guest), from, to, err)
                    : rf_copy_file(from, to, 0600, copy_progress, env, err);
}

static int copy_image(struct rf_step_env *env, const struct rf_node_guest *guest, const char *from, const char *to,
                      rf_error **err)
{
    rf_autojson json_t *info = image_info(env, from, err);
    if (!info ||
        rf_image_allocate(to, MAX((uint64_t)rf_json_integer(info, "virtual-size", 0), guest->disk), 0, err) < 0)
        return -1;
    const char *base = rf_json_string(info, "backing-filename");
    if (base)
        return flatten(env, guest, from, base, to, err);
    int cloned = rf_image_on_volume(to) ? 1 : clone_file(from, to, err);
    if (cloned <= 0)
        return cloned;
    struct stat status;
    rf_autopoolshare struct rf_pool_share share = {0};
    if (stat(from, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "%s", from);
    if (rf_pool_need(env, guest->node, to, (uint64_t)status.st_size, &share, err) < 0)
        return -1;
    return rf_image_on_volume(to) ? convert(env, "qcow2", from, to, err)
                                  : rf_copy_file(from, to, 0600, copy_progress, env, err);
}

int rf_disk_place(const char *from, const char *path, rf_error **err)
{
    rf_image_identity_forget(path);
    if (rf_image_on_volume(path) && !rf_exists(path)) /* the link to a lost volume */
        unlink(path);
    if (rf_image_on_volume(from)) /* for rf_image_stat */
        utimensat(AT_FDCWD, from, NULL, AT_SYMLINK_NOFOLLOW);
    if (rf_rename_new(from, path) == 0)
        return 0;
    if (errno == EEXIST)
        return rf_fail(
            err, RF_FAILED,
            "%s appeared while the guest's disk was being created; that file was kept and the new disk discarded",
            path);
    return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s to %s", from, path);
}

/* Before secrets are taken from a guest: they may be those of a disk that is there by now. */
static int still_absent(const char *path, rf_error **err)
{
    return rf_exists(path) ? rf_fail(err, RF_FAILED,
                                     "%s appeared while the guest's disk was being created; nothing was changed", path)
                           : 0;
}

/* What an unfinished one has left (secrets, a hand-over) does not fit the new disk. Removed before that appears. */
static int unsettle(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *state = rf_guest_directory(guest->node->root, guest->asked->name);
    if (rf_handed_over_remove(guest->node->root, guest->asked->name, err) < 0 || rf_remove_tree(state, err) < 0 ||
        rf_lineage_begin(guest, rf_lineage_named(NULL), NULL, err) < 0)
        return -1;
    return rf_guest_renew_born(guest, err);
}

static int resize(struct rf_step_env *env, const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64, guest->disk);
    return rf_run_argv(env->runner, RF_ARGV("qemu-img", "resize", "-q", "-f", "qcow2", path, size), err);
}

static int grow_image(struct rf_step_env *env, const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    rf_autojson json_t *info = image_info(env, path, err);
    if (!info)
        return -1;
    return (uint64_t)rf_json_integer(info, "virtual-size", 0) >= guest->disk ? 0 : resize(env, guest, path, err);
}

static int copy_base(struct rf_step_env *env, const struct rf_node_guest *guest, const char *to, rf_error **err)
{
    rf_autofree char *base = rf_base_image_require(env, guest, err);
    return base ? copy_image(env, guest, base, to, err) : -1;
}

static int create(struct rf_step_env *env, const struct rf_node_guest *guest, rf_error **err)
{
    if (rf_location_assign(guest, 0, true, err) < 0)
        return -1;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    /* A half-written one takes room that the others need. */
    rf_autoimage char *new = rf_node_new_image_path(guest->node, guest->asked->name, 0);
    const bool fetched = rf_guest_fetch_url(guest);
    if ((fetched ? copy_fetched(env, guest, new, err) : copy_base(env, guest, new, err)) < 0 ||
        (fetched && modernise(env, new, err) < 0) || grow_image(env, guest, new, err) < 0)
        return rf_wrap(err, "cannot create the disk of %s", guest->asked->name);
    if (rf_disk_flush(new, err) < 0 || still_absent(disks.items[0].path, err) < 0 || unsettle(guest, err) < 0 ||
        (fetched && rf_fetch_remember(guest, err) < 0))
        return -1;
    return rf_disk_place(new, disks.items[0].path, err);
}

/* -1 failed, 0 done, 1 the guest does not run. */
static int grow_running(const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    virConnectPtr connection = rf_libvirt_connect(guest->node->libvirt, err);
    if (!connection)
        return -1;
    rf_autodomain virDomainPtr domain = NULL;
    if (rf_domain_find(connection, guest->asked->name, &domain, err) < 0)
        return -1;
    if (domain)
        rf_bitmaps_drop(domain, path);
    const int active = domain ? rf_domain_active(domain, err) : 0;
    if (active <= 0)
        return active < 0 ? -1 : 1;
    if (virDomainBlockResize(domain, path, guest->disk, VIR_DOMAIN_BLOCK_RESIZE_BYTES) < 0)
        return rf_libvirt_fail(err, "cannot grow the disk of running guest %s", guest->asked->name);
    return 0;
}

/* A larger disk is a change of the guest as any other: who wants it back has a snapshot, which keeps its own size. */
static int grow(struct rf_step_env *env, const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    rf_autofree char *size = rf_format("%" PRIu64, guest->disk);
    if (rf_snapshot_once(env, guest, "grow", size, err) < 0 || rf_grow_forget(guest, err) < 0 ||
        rf_image_prepare_growth(path, guest->disk, err) < 0)
        return -1;
    int result = grow_running(guest, path, err);
    if (result > 0)
        result = resize(env, guest, path, err);
    return result < 0 ? -1 : rf_snapshot_spent(guest, "grow", err);
}

static int disk_apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const struct rf_node_guest *guest = arg;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (rf_disk_may(guest, err) < 0)
        return -1;
    int result = rf_exists(disks.items[0].path) ? grow(env, guest, disks.items[0].path, err) : create(env, guest, err);
    if (result == 0)
        rf_pool_refresh(guest->node);
    return result;
}

const struct rf_step_ops rf_step_disk = {"disk", disk_probe, disk_apply, NULL};

int rf_image_link(const char *from, const char *to, rf_error **err)
{
    if (rf_remove_file(to, err) < 0)
        return -1;
    rf_image_identity_forget(to);
    return link(from, to) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot link %s to %s", from, to) : 0;
}
