/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/enable.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/qemu_img.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/replicas.h"
#include "postinstall/ha/volume.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/migration.h"
#include "postinstall/libvirt/replicated.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define SERIAL "ha_serial" /* in the bundle's settings: counts claims, so that two never take the same minor */

enum {
    CONNECT_SECONDS = 90,
    SHUTDOWN_SECONDS = 300,
    START_SECONDS = 300,
    COPY_SECONDS = 24 * 3600,
    LEAKS_ONLY = 3, /* exit status of `qemu-img check` */
    SLOW_LINK_MICROSECONDS = 5000,
};

bool rf_ha_copied(const char *root, const struct rf_replica *replica)
{
    rf_autofree char *original = rf_ha_original_path(root, replica->volume);
    return rf_exists(original);
}

/* Rotates, so that a number is not reused while a node still has to take its former resource down. */
static int free_minor(const rf_cluster *cluster, json_int_t serial)
{
    bool taken[RF_DRBD_MINORS] = {0};
    struct rf_replica replica;
    for (size_t cursor = 0; rf_replica_next(cluster, &cursor, &replica);)
        taken[replica.minor % RF_DRBD_MINORS] = true;
    for (json_int_t candidate = serial; candidate < serial + RF_DRBD_MINORS; candidate++)
        if (!taken[candidate % RF_DRBD_MINORS])
            return (int)(candidate % RF_DRBD_MINORS);
    return -1;
}

static int claim(struct rf_ha *ha, const char *name, const char *peer, uint64_t size, rf_error **err)
{
    rf_autolock struct rf_lock lock = {0};
    char random[RF_UUID_TEXT];
    if (rf_ha_lock("node", "claim", &lock, err) < 0 || rf_ha_reload(ha, err) < 0)
        return -1;
    const char *self = ha->cluster->self->id;
    const json_t *known = rf_cluster_setting(ha->cluster, SERIAL);
    const json_int_t serial = json_integer_value(known);
    const int minor = free_minor(ha->cluster, serial);
    if (minor < 0)
        return rf_fail(err, RF_FAILED, "a cluster can replicate at most %d guests", RF_DRBD_MINORS);
    rf_uuid_random(random);
    rf_autofree char *volume = rf_format("%.32s-%.8s", name, random);
    rf_autojson json_t *patch =
        json_pack("{s:{s:{s:{s:s,s:s,s:i,s:[s,s],s:I}}},s:{s:I}}", "guests", name, "ha", "state",
                  rf_replica_state_name(RF_REPLICA_ENABLING), "volume", volume, "minor", minor, "nodes", self, peer,
                  "size", (json_int_t)size, "settings", SERIAL, serial + 1);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s,s:n,s:n}},s:{s:O?}}", "guests", name, "node", self, "ha", "move",
                                           "settings", SERIAL, known);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect};
    return rf_cluster_update(ha->cluster, ha->env->runner, &update, err) < 0 ? -1 : rf_ha_reload(ha, err);
}

static void warn_of_latency(const struct rf_ha *ha, const char *node)
{
    const struct rf_cluster_member *peer = rf_cluster_member(ha->cluster, node);
    rf_autofree char *key = rf_format("stats.knet.node%u.link0.latency_ave", peer ? peer->index : 0), *text = NULL;
    rf_run_output(ha->env->runner, RF_ARGV("corosync-cmapctl", "-m", "stats", "-g", key), &text, NULL);
    const long latency = text && strchr(text, '=') ? atol(strchr(text, '=') + 1) : 0;
    if (latency > SLOW_LINK_MICROSECONDS)
        rf_step_note(ha->env, "a round trip to %s takes %ld ms; every replicated write waits that long", node,
                     latency / 1000);
}

static int wait_connected(const struct rf_replica *replica, rf_error **err)
{
    const double deadline = rf_now() + CONNECT_SECONDS;
    do {
        if (rf_ha_same(rf_drbd_state(replica->minor).connection, "Connected"))
            return 0;
    } while (rf_ha_pause(deadline));
    return rf_fail(err, RF_FAILED, "DRBD did not connect to its peer; see `journalctl -k`");
}

/* qcow2 reads nothing that it has not written, so two empty replicas count as equal. The link is then cut: the guest is
 * off only for a local copy, and DRBD sends just those blocks afterwards. */
static int open_replicas(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    if (rf_replicas_create(ha, replica, err) < 0 || wait_connected(replica, err) < 0 ||
        rf_drbdadm(runner, "new-current-uuid", "--clear-bitmap", replica->volume, err) < 0 ||
        rf_drbdadm(runner, "primary", NULL, replica->volume, err) < 0)
        return -1;
    return rf_drbdadm(runner, "disconnect", NULL, replica->volume, err);
}

/* Byte by byte, which keeps the internal snapshots. */
static int copy(struct rf_step_env *env, const char *image, const char *device, rf_error **err)
{
    const struct rf_command convert = {.argv = RF_ARGV("qemu-img", "convert", "-p", "-n", "-S", "0", "-t", "none", "-f",
                                                       "raw", "-O", "raw", image, device),
                                       .seconds = COPY_SECONDS,
                                       .on_output = rf_qemu_img_progress,
                                       .data = env};
    const struct rf_command check = {.argv = RF_ARGV("qemu-img", "check", "-f", "qcow2", device),
                                     .seconds = COPY_SECONDS};
    rf_autoresult struct rf_result converted = {0}, checked = {0};
    if (rf_run(env->runner, &convert, &converted, err) < 0 ||
        rf_run_argv(env->runner, RF_ARGV("sync", device), err) < 0 ||
        rf_run_status(env->runner, &check, &checked, err) < 0)
        return -1;
    if (checked.status != 0 && checked.status != LEAKS_ONLY)
        return rf_fail(err, RF_FAILED, "the copy of %s is damaged; run `qemu-img check` on the original", image);
    return 0;
}

/* The rename is the point of no return: nothing can start the guest from the old file afterwards. */
static int transfer(const struct rf_ha *ha, const struct rf_replica *replica, const char *image, rf_error **err)
{
    rf_autofree char *original = rf_ha_original_path("", replica->volume);
    rf_step_note(ha->env, "shutting %s down to copy its disk", replica->guest);
    const int off = rf_domain_shut_down(ha->model->libvirt, replica->guest, SHUTDOWN_SECONDS, err);
    if (off == 0)
        rf_fail(err, RF_FAILED, "%s did not shut down within %d s", replica->guest, SHUTDOWN_SECONDS);
    struct stat before, after;
    if (off <= 0)
        return -1;
    if (stat(image, &before) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", image);
    rf_autofree char *device = rf_replica_device(replica, 0);
    if (copy(ha->env, image, device, err) < 0)
        return -1;
    if (rf_domain_process(replica->guest) || stat(image, &after) < 0 || after.st_mtime != before.st_mtime)
        return rf_fail(err, RF_FAILED, "%s was started during the copy", replica->guest);
    if (rename(image, original) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", image);
    return rf_disk_flush(original, err);
}

static int replicate(struct rf_ha *ha, const struct rf_node_guest *guest, const char *peer, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *image = rf_ha_image_path("", name);
    struct rf_replica replica;
    struct stat file;
    uint64_t capacity;
    if (rf_migration_check_source(ha->model->libvirt, name, image, false, &capacity, err) < 0)
        return -1;
    if (stat(image, &file) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", image);
    const uint64_t size = rf_volume_size(capacity, guest->memory, (uint64_t)file.st_size);
    if (!rf_replica_find(ha->cluster, name, &replica) && claim(ha, name, peer, size, err) < 0)
        return -1;
    if (!rf_replica_find(ha->cluster, name, &replica))
        return rf_fail(err, RF_FAILED, "the bundle has changed in the meantime; try again");
    warn_of_latency(ha, rf_replica_peer(&replica, replica.host));
    if (open_replicas(ha, &replica, err) < 0)
        return -1;
    const bool was_running = rf_domain_process(name);
    if (transfer(ha, &replica, image, err) == 0)
        return 0;
    if (was_running && !rf_domain_process(name) && !rf_ha_copied("", &replica))
        rf_domain_boot(ha->model->libvirt, name, NULL);
    return -1;
}

static int activate(struct rf_ha *ha, const char *name, rf_error **err)
{
    rf_libvirt *libvirt = ha->model->libvirt;
    struct rf_replica replica;
    rf_replica_find(ha->cluster, name, &replica);
    rf_autofree char *device = rf_replica_device(&replica, 0);
    if (rf_domain_set_disk(libvirt, name, device, err) < 0 || rf_definition_refresh(libvirt, "", name, err) < 0 ||
        rf_cluster_share(ha->cluster, ha->env->runner, err) < 0 ||
        rf_ha_set_state(ha, &replica, RF_REPLICA_ACTIVE, err) < 0 || rf_ha_converge(ha->model, ha->env, err) < 0)
        return -1;
    const double deadline = rf_now() + START_SECONDS;
    while (!rf_domain_process(name))
        if (!rf_ha_pause(deadline))
            return rf_fail(err, RF_FAILED, "Pacemaker has not started %s; see `crm_mon -1`", name);
    return 0;
}

int rf_ha_enable(struct rf_ha *ha, const struct rf_node_guest *guest, const char *peer, rf_error **err)
{
    const char *name = guest->asked->name;
    struct rf_replica replica;
    const bool copied = rf_replica_find(ha->cluster, name, &replica) && rf_ha_copied("", &replica);
    if ((!copied && replicate(ha, guest, peer, err) < 0) || activate(ha, name, err) < 0)
        return rf_wrap(err, "cannot make %s highly available", name);
    return 0;
}
