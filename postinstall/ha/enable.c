/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/enable.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/qemu_img.h"
#include "postinstall/admission/require.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/damage.h"
#include "postinstall/guest/data_disk.h"
#include "postinstall/ha/drbd.h"
#include "postinstall/ha/pooled.h"
#include "postinstall/ha/power.h"
#include "postinstall/ha/replicas.h"
#include "postinstall/ha/volume.h"
#include "postinstall/libvirt/disks.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/migration.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/location.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define SERIAL "ha_serial" /* in the bundle's settings: counts claims, so that two never take the same minor */

enum {
    SHUTDOWN_SECONDS = 300,
    COPY_SECONDS = 24 * 3600,
    LEAKS_ONLY = 3, /* exit status of `qemu-img check` */
    SLOW_LINK_MICROSECONDS = 5000,
    BAD_LINK_MICROSECONDS = 10000,
};

bool rf_ha_copied(const char *root, const struct rf_replica *replica)
{
    rf_autofree char *original = rf_ha_original_path(root, replica->volume, 0);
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

static int claim(struct rf_ha *ha, const char *name, const char *peer, const struct rf_replica *sizes, rf_error **err)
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
    json_t *entry = json_pack("{s:s,s:s,s:i,s:[s,s]}", "state", rf_replica_state_name(RF_REPLICA_ENABLING), "volume",
                              volume, "minor", minor, "nodes", self, peer);
    json_object_update_new(entry, rf_replica_sizes(sizes));
    rf_autojson json_t *patch =
        json_pack("{s:{s:{s:o}},s:{s:I}}", "guests", name, "ha", entry, "settings", SERIAL, serial + 1);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s,s:n,s:n}},s:{s:O?}}", "guests", name, "node", self, "ha", "move",
                                           "settings", SERIAL, known);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect};
    return rf_cluster_update(ha->cluster, ha->env->runner, &update, err);
}

static void warn_of_latency(const struct rf_ha *ha, const char *node)
{
    const struct rf_cluster_member *peer = rf_cluster_member(ha->cluster, node);
    rf_autofree char *key = rf_format("stats.knet.node%u.link0.latency_ave", peer ? peer->index : 0), *text = NULL;
    rf_run_output(ha->env->runner, RF_ARGV("corosync-cmapctl", "-m", "stats", "-g", key), &text, NULL);
    const long latency = text && strchr(text, '=') ? atol(strchr(text, '=') + 1) : 0;
    if (latency > BAD_LINK_MICROSECONDS)
        rf_step_note(ha->env,
                     "WARNING: a round trip to %s takes %ld ms, which is too slow for high availability: the guest "
                     "completes at most %ld synced writes per second in sequence, and a short network outage resets a "
                     "node; use `replicate` instead of `ha` between distant sites",
                     node, latency / 1000, 1000000 / latency);
    else if (latency > SLOW_LINK_MICROSECONDS)
        rf_step_note(ha->env, "a round trip to %s takes %ld ms; every replicated write waits that long", node,
                     latency / 1000);
}

/* The link is cut once the empty replicas count as equal: the guest is off only for a local copy, and DRBD sends just
 * those blocks afterwards. */
static int open_replicas(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_runner *runner = ha->env->runner;
    if (rf_replicas_create(ha, replica, err) < 0 || rf_drbd_declare_equal(runner, replica, 0, err) < 0 ||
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

/* The boot disk's rename is the point of no return: nothing can start the guest from the old files afterwards. */
static int set_aside(const struct rf_replica *replica, size_t index, rf_error **err)
{
    rf_autofree char *image = rf_image_path("", replica->guest, index);
    rf_autofree char *original = rf_ha_original_path("", replica->volume, index);
    if (rename(image, original) < 0)
        return errno == ENOENT && index ? 0 : rf_fail_errno(err, RF_FAILED, errno, "cannot rename %s", image);
    return rf_disk_flush(original, err);
}

static int transfer(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_replica_disks("", replica, false);
    struct stat before[RF_GUEST_DISKS_MAX], after;
    if (rf_require(ha->model, replica->guest, RF_DO_ENABLE_HA, err) < 0 ||
        rf_damage_check_if_suspect(ha->model, ha->env->runner, replica->guest, err) < 0)
        return -1;
    rf_step_note(ha->env, "shutting %s down to copy its disk%s", replica->guest, disks.count > 1 ? "s" : "");
    const int off = rf_domain_shut_down(ha->model->libvirt, replica->guest, SHUTDOWN_SECONDS, err);
    if (off == 0)
        rf_fail(err, RF_FAILED, "%s did not shut down within %d s", replica->guest, SHUTDOWN_SECONDS);
    if (off <= 0 || rf_damage_check(ha->model, ha->env->runner, replica->guest, err) < 0)
        return -1;
    for (size_t i = 0; i < disks.count; i++)
        if (stat(disks.items[i].image, &before[i]) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", disks.items[i].image);
    for (size_t i = 0; i < disks.count; i++)
        if (copy(ha->env, disks.items[i].image, disks.items[i].device, err) < 0)
            return -1;
    for (size_t i = 0; i < disks.count; i++)
        if (rf_domain_process(replica->guest) || stat(disks.items[i].image, &after) < 0 ||
            after.st_mtime != before[i].st_mtime)
            return rf_fail(err, RF_FAILED, "%s was started during the copy", replica->guest);
    return set_aside(replica, 0, err);
}

/* Sets the number and the sizes of the volumes that the guest's images need. */
static int measure(const struct rf_ha *ha, const struct rf_node_guest *guest, struct rf_replica *ret_sizes,
                   rf_error **err)
{
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    if (rf_profile_guest_shared(ha->model->profile, guest->asked))
        return rf_fail(err, RF_FAILED, "it is not in its shared pool; run 'richtfest guest move %s --pool %s' first",
                       guest->asked->name, guest->asked->pool);
    if (rf_location_pooled(ha->model->root, guest->asked->name))
        return rf_fail(err, RF_FAILED,
                       "DRBD replicates only the pool main; run 'richtfest guest move %s --pool main' first",
                       guest->asked->name);
    if (rf_require(ha->model, guest->asked->name, RF_DO_PREPARE_HA, err) < 0 ||
        rf_migration_check_disks(ha->model->libvirt, guest->asked->name, &disks, false, NULL, err) < 0)
        return -1;
    ret_sizes->disks = disks.count;
    for (size_t i = 0; i < disks.count; i++) {
        const struct rf_guest_disk *disk = &disks.items[i];
        struct rf_disk_usage usage = {.capacity = disk->bytes}; /* a new data disk may not be attached yet */
        struct stat file;
        if (stat(disk->image, &file) < 0)
            return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", disk->image);
        if (rf_domain_disk_usage(ha->model->libvirt, guest->asked->name, disk->image, &usage, err) < 0)
            return -1;
        ret_sizes->sizes[i] = rf_volume_size(usage.capacity, i ? 0 : guest->memory, (uint64_t)file.st_size);
    }
    return 0;
}

/* The disks may have changed since an interrupted attempt. Storage is never shrunk. */
static int record(struct rf_ha *ha, const struct rf_node_guest *guest, const char *peer, rf_error **err)
{
    struct rf_replica replica, wanted;
    if (measure(ha, guest, &wanted, err) < 0)
        return -1;
    if (!rf_replica_find(ha->cluster, guest->asked->name, &replica))
        return claim(ha, guest->asked->name, peer, &wanted, err);
    for (size_t i = 0; i < wanted.disks && i < replica.disks; i++)
        wanted.sizes[i] = wanted.sizes[i] > replica.sizes[i] ? wanted.sizes[i] : replica.sizes[i];
    return rf_ha_change(ha, &replica, rf_replica_sizes(&wanted), err);
}

static int replicate(struct rf_ha *ha, const struct rf_node_guest *guest, const char *peer, rf_error **err)
{
    const char *name = guest->asked->name;
    struct rf_replica replica;
    if (record(ha, guest, peer, err) < 0 || rf_ha_find(ha, name, &replica, err) < 0)
        return -1;
    warn_of_latency(ha, rf_replica_peer(&replica, replica.host));
    if (open_replicas(ha, &replica, err) < 0)
        return -1;
    const bool was_running = rf_domain_process(name);
    if (transfer(ha, &replica, err) == 0)
        return 0;
    if (was_running && !rf_domain_process(name) && !rf_ha_copied("", &replica))
        rf_domain_boot(ha->model->libvirt, name, NULL);
    return -1;
}

static int activate(struct rf_ha *ha, const char *name, rf_error **err)
{
    struct rf_replica replica;
    if (rf_ha_find(ha, name, &replica, err) < 0)
        return -1;
    for (size_t i = 1; i < replica.disks; i++)
        if (set_aside(&replica, i, err) < 0)
            return -1;
    if (rf_domain_set_disks(ha->model->libvirt, &replica, true, err) < 0 || rf_ha_activate(ha, &replica, err) < 0)
        return -1;
    return rf_ha_wait_started(ha->model->libvirt, name, err);
}

int rf_ha_enable(struct rf_ha *ha, const struct rf_node_guest *guest, const char *peer, rf_error **err)
{
    const char *name = guest->asked->name;
    struct rf_replica replica;
    const bool copied = rf_replica_find(ha->cluster, name, &replica) && rf_ha_copied("", &replica);
    rf_autofree char *pool = rf_location_shared(ha->model->root, name);
    if (pool ? rf_pooled_enable(ha, guest, err) < 0
             : (!copied && replicate(ha, guest, peer, err) < 0) || activate(ha, name, err) < 0)
        return rf_wrap(err, "cannot make %s highly available", name);
    return 0;
}
