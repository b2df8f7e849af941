/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/pooled.h"

#include "base/core/ident.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/tools/pool_mount.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/converge.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/power.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/libvirt/migration.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/capacity.h"
#include "postinstall/sharing/follow.h"
#include "postinstall/sharing/owner.h"

enum { CONNECT_SECONDS = 30 };

int rf_pooled_enable(struct rf_ha *ha, const struct rf_node_guest *guest, rf_error **err)
{
    const char *name = guest->asked->name;
    char random[RF_UUID_TEXT];
    rf_autofree char *pool = rf_location_shared("", name);
    if (rf_sharing_require_portable(ha->model, name, err) < 0 || rf_sharing_publish(guest, ha->env->runner, err) < 0)
        return -1;
    rf_autojson json_t *record = rf_owner_load_complete(pool, name, err);
    if (!record)
        return rf_wrap(err, "run 'richtfest guest move %s --pool %s' first", name, pool);
    rf_uuid_random(random);
    rf_autofree char *volume = rf_format("%.32s-%.8s", name, random);
    rf_autojson json_t *patch = json_pack("{s:{s:{s:{s:s,s:s,s:s}}}}", "guests", name, "ha", "state",
                                          rf_replica_state_name(RF_REPLICA_ACTIVE), "volume", volume, "pool", pool);
    rf_autojson json_t *expect = json_pack("{s:{s:{s:s,s:s,s:n,s:n}}}", "guests", name, "node", ha->cluster->self->id,
                                           "pool", pool, "ha", "move");
    const struct rf_cluster_update update = {.patch = patch, .expect = expect};
    if (rf_cluster_update(ha->cluster, ha->env->runner, &update, err) < 0 ||
        rf_ha_converge(ha->model, ha->env, err) < 0)
        return -1;
    return rf_ha_wait_started(ha->model->libvirt, name, err);
}

/* Pacemaker knows nothing of memory, but tries the next member after a failed start. */
static int require_memory(rf_libvirt *libvirt, const char *name, rf_error **err)
{
    rf_autoprofile rf_profile *profile = rf_stored_profile("", err);
    const rf_node_model node = {.profile = profile, .root = (char *)"", .libvirt = libvirt};
    uint64_t needed, left;
    if (!profile || rf_definition_restore(libvirt, "", name, err) < 0 ||
        rf_domain_memory(libvirt, name, false, &needed, err) < 0 || rf_domain_memory_left(&node, &left, err) < 0)
        return -1;
    return left < needed + RF_GUEST_OVERHEAD ? rf_fail(err, RF_FAILED, "this node has too little free memory") : 0;
}

/* After a boot, Pacemaker may be up before `apply` has connected the pool. */
int rf_pooled_take(rf_libvirt *libvirt, const struct rf_replica *replica, rf_error **err)
{
    const double deadline = rf_now() + CONNECT_SECONDS;
    while (!rf_pool_mounted(replica->pool) && rf_ha_pause(deadline))
        continue;
    const int owned = rf_owner_is_self(replica->guest, err);
    if (owned)
        return owned < 0 ? -1 : 0;
    if ((replica->stopped || require_memory(libvirt, replica->guest, err) == 0) &&
        rf_sharing_take(libvirt, replica->pool, replica->guest, err) == 0)
        return 0;
    rf_definition_forget(libvirt, replica->guest, NULL); /* or virsh could start it without owning its disks */
    return -1;
}

static int set_moving(rf_runner *runner, const struct rf_replica *replica, bool moving, rf_error **err)
{
    rf_autoxml xmlDoc *fragment = rf_cib_pooled_move(replica->volume, moving);
    return rf_pacemaker_merge(runner, fragment, err);
}

int rf_pooled_move_begin(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *target,
                         rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    if (!rf_replica_in_use(cluster, name, &replica))
        return rf_fail(err, RF_FAILED, "%s is no longer highly available; try again", name);
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica.volume), *node = rf_pacemaker_location(&pacemaker, id);
    if (!rf_pacemaker_quorate(&pacemaker) || !rf_pacemaker_online(&pacemaker, target))
        return rf_fail(err, RF_BAD_MACHINE, "%s cannot move now: %s is not online in Pacemaker", name, target);
    if (!replica.stopped && !rf_same(node, cluster->self->id))
        return rf_fail(err, RF_BAD_MACHINE, "%s cannot move now: Pacemaker has not started it on this node", name);
    return set_moving(runner, &replica, true, err);
}

int rf_pooled_move_end(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *host, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    if (!rf_replica_in_use(cluster, name, &replica))
        return 0;
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    if (!rf_pacemaker_moving(&pacemaker, replica.volume))
        return 0;
    replica.host = host;
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica.volume);
    rf_autoxml xmlDoc *objects = rf_cib_pooled_guest(cluster, &replica);
    if (rf_pacemaker_merge(runner, objects, err) < 0 ||
        rf_run_argv(runner, RF_ARGV("crm_resource", "--refresh", "--resource", id), err) < 0)
        return -1;
    return set_moving(runner, &replica, false, err);
}

/* The survivor of the two nodes, or the leader if both are down. */
static bool must_end_move(const rf_cluster *cluster, const struct rf_pacemaker *pacemaker, const char *name)
{
    const json_t *intent = rf_cluster_entry(cluster, name).move;
    const char *source = rf_json_field(intent, "from"), *target = rf_json_field(intent, "to");
    if (!rf_pacemaker_down(pacemaker, source))
        return rf_pacemaker_down(pacemaker, target) && rf_same(source, cluster->self->id);
    return rf_pacemaker_down(pacemaker, target) ? cluster->leader == cluster->self : rf_same(target, cluster->self->id);
}

/* Half a migrated guest cannot run. Both nodes had the disks attached, so even their owner seizes them. */
static int end_move(const struct rf_ha *ha, const struct rf_replica *replica, rf_error **err)
{
    rf_libvirt *libvirt = ha->model->libvirt;
    struct rf_domain_status status;
    if (rf_domain_status(libvirt, replica->guest, &status, err) < 0 ||
        (status.active && !status.running && rf_domain_kill(libvirt, replica->guest, err) < 0) ||
        rf_sharing_take(libvirt, replica->pool, replica->guest, err) < 0)
        return -1;
    return rf_pooled_move_end(ha->cluster, ha->env->runner, replica->guest, ha->cluster->self->id, err) < 0 ? -1 : 1;
}

int rf_pooled_follow(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, const struct rf_replica *replica,
                     rf_error **err)
{
    const rf_cluster *cluster = ha->cluster;
    rf_autofree char *id = rf_format(RF_CIB_GUEST, replica->volume), *binding = rf_owner_binding(replica->guest);
    if (!rf_pacemaker_quorate(pacemaker) || !rf_cluster_confirmed(cluster) || !rf_pool_available("", replica->pool))
        return 0;
    if (replica->moving)
        return must_end_move(cluster, pacemaker, replica->guest) ? end_move(ha, replica, err) : 0;
    const bool hosted = rf_same(replica->host, cluster->self->id);
    const bool heir = cluster->leader == cluster->self && rf_pacemaker_down(pacemaker, replica->host);
    const bool off = (replica->stopped || replica->state != RF_REPLICA_ACTIVE) && !rf_pacemaker_active(pacemaker, id);
    if ((hosted || heir) && rf_pacemaker_moving(pacemaker, replica->volume) &&
        rf_pooled_move_end(cluster, ha->env->runner, replica->guest, replica->host, err) < 0)
        return -1;
    if (off && (heir || (hosted && !binding)) && rf_pooled_take(ha->model->libvirt, replica, err) < 0) /* or rebuilt */
        return -1;
    return rf_owner_is_self(replica->guest, err);
}

int rf_pooled_purge(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker, rf_error **err)
{
    const char *volume;
    json_t *retired;
    json_object_foreach((json_t *)rf_cluster_setting(ha->cluster, RF_HA_RETIRED), volume, retired)
    {
        rf_autofree char *guest = rf_format(RF_CIB_GUEST, volume), *disk = rf_format(RF_CIB_DISK, volume);
        if (rf_pacemaker_has(pacemaker, guest) && !rf_pacemaker_has(pacemaker, disk) &&
            rf_pacemaker_delete(ha->env->runner, volume, err) < 0)
            return -1;
    }
    return 0;
}
