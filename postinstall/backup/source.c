/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/source.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/backup_job.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/placement.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

enum { PING_SECONDS = 10, FREEZE_SECONDS = 60, THAW_ATTEMPTS = 3 };

static char *socket_path(const struct rf_node_guest *guest, const char *file)
{
    return rf_format(RF_BACKUP_SOCKETS "/%s/%s", guest->asked->name, file);
}

static char *scratch_path(const struct rf_node_guest *guest, size_t index)
{
    rf_autofree char *work = rf_backup_work_directory(guest->node), *infix = rf_disk_infix(index);
    return rf_format("%s/%s%s.scratch", work, guest->asked->name, infix);
}

/* Exists while the guest may be frozen. */
static char *frozen_mark(const struct rf_node_guest *guest)
{
    return rf_node_path(guest->node, RF_RUN_DIR "/backup.%s.frozen", guest->asked->name);
}

static int ask_agent(const struct rf_node_guest *guest, const char *command, unsigned seconds, rf_error **err)
{
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    rf_autofree char *request = rf_format("{\"execute\":\"%s\"}", command), *answer = NULL;
    return agent->ops->command(agent, request, rf_guest_answer_seconds(guest, seconds), &answer, err);
}

static int thaw(const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *mark = frozen_mark(guest);
    struct rf_domain_status status;
    for (unsigned attempt = 1; rf_exists(mark); attempt++) {
        if ((rf_domain_status(guest->node->libvirt, name, &status, NULL) == 0 && !status.active) ||
            ask_agent(guest, "guest-fsfreeze-thaw", FREEZE_SECONDS, attempt == THAW_ATTEMPTS ? err : NULL) == 0)
            return rf_remove_file(mark, err);
        if (attempt == THAW_ATTEMPTS)
            return rf_wrap(err, "the file systems of %s may still be frozen; run 'sudo virsh domfsthaw %s'", name,
                           name);
    }
    return 0;
}

static int freeze(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *mark = frozen_mark(guest);
    if (ask_agent(guest, "guest-ping", PING_SECONDS, err) < 0 || rf_write_file(mark, "", 0, 0600, err) < 0)
        return -1;
    return ask_agent(guest, "guest-fsfreeze-freeze", FREEZE_SECONDS, err);
}

static int end_export(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *socket = socket_path(guest, "");
    if (rf_backup_job_end(guest->node->libvirt, guest->asked->name, socket, err) < 0)
        return -1;
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_autofree char *scratch = scratch_path(guest, i);
        if (rf_remove_file(scratch, err) < 0)
            return -1;
    }
    return 0;
}

int rf_backup_source_thaw(const struct rf_node_guest *guest, rf_error **err)
{
    return thaw(guest, err);
}

int rf_backup_source_recover(const struct rf_node_guest *guest, rf_error **err)
{
    const int thawed = thaw(guest, err);
    return end_export(guest, thawed < 0 ? NULL : err) < 0 ? -1 : thawed;
}

static void export_clear(struct rf_backup_export *export)
{
    for (size_t i = 0; i < export->count; i++) {
        free(export->disks[i].target);
        free(export->disks[i].scratch);
    }
}

static int open_live(struct rf_step_env *env, struct rf_backup_source *source, const char *socket, rf_error **err)
{
    const struct rf_node_guest *guest = source->guest;
    rf_autofree char *directory = rf_format(RF_BACKUP_SOCKETS "/%s", guest->asked->name);
    rf_autoerror rf_error *why = NULL;
    RF_CLEANUP(export_clear)
    struct rf_backup_export export = {
        .count = rf_guest_disk_count(guest), .socket = socket, .since = source->since, .bitmap = source->bitmap};
    for (size_t i = 0; i < export.count; i++)
        export.disks[i] = (struct rf_backup_disk){rf_disk_target(guest, i), scratch_path(guest, i)};
    if (rf_backup_check_pool(guest->node, err) < 0)
        return -1;
    source->live = true;
    source->consistency = !source->for_copy && freeze(guest, &why) == 0 ? "frozen" : "crash-consistent";
    const int begun = rf_backup_job_begin(guest->node->libvirt, guest->asked->name, &export, err);
    if (thaw(guest, begun < 0 ? NULL : err) < 0 || begun < 0)
        return -1;
    /* All guests' QEMUs are one user, and AppArmor does not keep one from connecting to another's socket. */
    if (chown(directory, 0, 0) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot protect %s", directory);
    rf_autofree char *reason = rf_error_text(why);
    if (reason)
        rf_step_note(env, "the file systems could not be frozen, so this backup is crash-consistent: %s", reason);
    for (size_t i = 0; i < export.count; i++) {
        source->nbd[i] =
            rf_nbd_connect(socket, export.disks[i].target, source->since ? RF_BACKUP_EXPORT_BITMAP : NULL, err);
        if (!source->nbd[i])
            return -1;
    }
    return 0;
}

/* A nameless clone, so that the guest can start during its backup; -1 if the file system cannot clone. */
static int clone_disk(const struct rf_node_guest *guest, const char *disk)
{
    rf_autofree char *work =
        strstr(disk, RF_POOLS_DIR "/") ? rf_path_in_directory_of("/.", disk) : rf_backup_work_directory(guest->node);
    rf_autofd int original = open(disk, O_RDONLY | O_CLOEXEC), clone = open(work, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    struct rf_domain_status status;
    if (ioctl(clone, FICLONE, original) < 0 ||
        rf_domain_status(guest->node->libvirt, guest->asked->name, &status, NULL) < 0 || status.active)
        return -1;
    return fcntl(clone, F_DUPFD_CLOEXEC, 0);
}

static int add_bitmap(struct rf_step_env *env, const struct rf_backup_source *source, size_t index, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(source->guest);
    if (!source->bitmap)
        return 0;
    return rf_run_argv(env->runner,
                       RF_ARGV("qemu-img", "bitmap", "--add", "-f", "qcow2", disks.items[index].path, source->bitmap),
                       err);
}

static int serve(struct rf_backup_source *source, size_t index, const char *image, const char *base, rf_error **err)
{
    rf_autofree char *infix = rf_disk_infix(index), *socket = rf_format("%s%s", base, infix);
    rf_autofree char *bitmap = source->since ? rf_format("--bitmap=%s", source->since) : NULL;
    if (rf_nbd_serve(socket, RF_ARGV("--read-only", "--format=qcow2", "--cache=none", image, bitmap), NULL,
                     &source->servers[index], err) < 0)
        return -1;
    source->nbd[index] = rf_nbd_connect(socket, "", source->since, err);
    return source->nbd[index] ? 0 : -1;
}

/* If the guest starts between two disks, QEMU's lock on the next one fails the backup. */
static int open_images(struct rf_step_env *env, struct rf_backup_source *source, const char *socket, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(source->guest);
    for (size_t i = 0; i < rf_guest_disk_count(source->guest); i++) {
        if (add_bitmap(env, source, i, err) < 0)
            return -1;
        rf_autofd int clone = clone_disk(source->guest, disks.items[i].path);
        rf_autofree char *image =
            clone < 0 ? rf_strdup(disks.items[i].path) : rf_format("/proc/%d/fd/%d", (int)getpid(), clone);
        if (serve(source, i, image, socket, err) < 0)
            return -1;
    }
    return 0;
}

static int check_offline(const void *offline, rf_error **err)
{
    return rf_offline_check(offline, err);
}

/* The bitmaps are written through DRBD, so they come before the state that must not change. */
static int open_replica(struct rf_step_env *env, struct rf_backup_source *source, const struct rf_replica *replica,
                        const char *socket, rf_error **err)
{
    const size_t count = rf_guest_disk_count(source->guest);
    for (size_t i = 0; i < count; i++)
        if (add_bitmap(env, source, i, err) < 0)
            return -1;
    if (rf_offline_begin(replica, &source->offline, err) < 0)
        return -1;
    for (size_t i = 0; i < count; i++) {
        rf_autofree char *device = rf_offline_device(&source->offline, i);
        if (serve(source, i, device, socket, err) < 0)
            return -1;
        rf_nbd_check_with(source->nbd[i], check_offline, &source->offline);
    }
    return 0;
}

static int open_stopped(struct rf_step_env *env, struct rf_backup_source *source, const char *socket, rf_error **err)
{
    struct rf_replica replica;
    const bool suspended = rf_domain_suspended(source->guest->node->libvirt, source->guest->asked->name);
    source->consistency = suspended ? "crash-consistent" : "offline";
    if (rf_replica_on_drbd(source->guest->node->cluster, source->guest->asked->name, &replica))
        return open_replica(env, source, &replica, socket, err);
    return open_images(env, source, socket, err);
}

/* QEMU opens its scratch files there. A node without backups has no such directory yet. */
static int make_work_directory(const rf_node_model *model, rf_error **err)
{
    rf_autofree char *work = rf_backup_work_directory(model);
    if (rf_make_dirs(work, 0711, err) < 0)
        return -1;
    return chmod(work, 0711) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot change %s", work) : 0;
}

bool rf_backup_source_busy(const struct rf_node_guest *guest)
{
    rf_autofree char *scratch = scratch_path(guest, 0), *mark = frozen_mark(guest);
    return rf_exists(scratch) || rf_exists(mark);
}

int rf_backup_source_open(struct rf_step_env *env, struct rf_backup_source *source, rf_error **err)
{
    const struct rf_node_guest *guest = source->guest;
    rf_autofree char *socket = socket_path(guest, "nbd.sock");
    struct rf_domain_status status;
    if (rf_domain_status(guest->node->libvirt, guest->asked->name, &status, err) < 0 ||
        make_work_directory(guest->node, err) < 0 || rf_backup_socket_directory(guest->asked->name, err) < 0)
        return -1;
    source->in_place = !status.active && !rf_disks_clone(guest);
    return (status.active ? open_live : open_stopped)(env, source, socket, err);
}

void rf_backup_source_close(struct rf_backup_source *source)
{
    for (size_t i = 0; i < RF_GUEST_DISKS_MAX; i++) {
        rf_nbd_free(RF_STEAL(source->nbd[i]));
        rf_child_close(&source->servers[i]);
    }
    if (source->live)
        end_export(source->guest, NULL); /* the next backup tries again */
    source->live = false;
}

char *rf_backup_source_url(const struct rf_backup_source *source, size_t index)
{
    rf_autofree char *socket = socket_path(source->guest, "nbd.sock"), *target = rf_disk_target(source->guest, index);
    return rf_format("nbd+unix:///%s?socket=%s", target, socket);
}
