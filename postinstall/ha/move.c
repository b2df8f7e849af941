/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/move.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/ha/pacemaker.h"
#include "postinstall/ha/protection.h"

enum { WAIT_SECONDS = 180 };

static int set_mode(rf_runner *runner, const char *volume, bool two_primaries, bool unmanaged, rf_error **err)
{
    rf_autoxml xmlDoc *fragment = rf_cib_move(volume, two_primaries, unmanaged);
    return rf_pacemaker_merge(runner, fragment, err);
}

static int wait_role(rf_runner *runner, const char *volume, const char *node, bool primary, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    const double deadline = rf_now() + WAIT_SECONDS;
    do {
        if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
            return -1;
        if (rf_pacemaker_promoted(&pacemaker, volume, node) == primary)
            return 0;
        rf_autofree char *owner = rf_pacemaker_fence_owner(&pacemaker, volume);
        if (primary && owner && !rf_same(owner, node))
            return rf_fail(err, RF_FAILED, "the replication link to %s has failed", node);
    } while (rf_ha_pause(deadline));
    return rf_fail(err, RF_FAILED, "Pacemaker has not %s %s on %s; see `crm_mon -1`", primary ? "promoted" : "demoted",
                   volume, node);
}

int rf_ha_move_begin(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *target, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    if (!rf_replica_in_use(cluster, name, &replica))
        return rf_fail(err, RF_FAILED, "the disk of %s is not replicated yet", name);
    if (!rf_same(rf_replica_peer(&replica, cluster->self->id), target))
        return rf_fail(err, RF_BAD_MACHINE, "%s can only move between its replicas on %s and %s", name,
                       replica.nodes[0], replica.nodes[1]);
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    rf_autojson json_t *protection = rf_protection_query(cluster, runner, &pacemaker, &replica, 0);
    if (!rf_json_true(protection, "protected") &&
        !rf_same(rf_json_string(protection, "reason"), RF_PROTECTION_NO_SPARE_VOTE))
        return rf_fail(err, RF_BAD_MACHINE, "%s cannot move now: %s", name, rf_json_string(protection, "detail"));
    if (!rf_same(rf_json_string(protection, "standby"), target))
        return rf_fail(err, RF_BAD_MACHINE, "%s already runs on %s", name, target);
    if (set_mode(runner, replica.volume, true, true, err) < 0)
        return -1;
    return wait_role(runner, replica.volume, target, true, err);
}

/* The constraint also marks the move as unfinished. If a replica is barred as stale, the other must stay primary. */
static int pin(rf_runner *runner, const struct rf_pacemaker *pacemaker, const char *volume, const char *node,
               rf_error **err)
{
    rf_autofree char *id = rf_format(RF_CIB_PIN, volume);
    rf_autoxml xmlDoc *constraint = rf_cib_only_primary(id, volume, node);
    if (rf_pacemaker_has(pacemaker, id) && rf_pacemaker_remove_constraint(runner, id, err) < 0)
        return -1;
    return rf_pacemaker_add_constraint(runner, constraint, err);
}

int rf_ha_move_end(const rf_cluster *cluster, rf_runner *runner, const char *name, const char *host, rf_error **err)
{
    rf_autopacemaker struct rf_pacemaker pacemaker = {0};
    struct rf_replica replica;
    if (!rf_replica_in_use(cluster, name, &replica))
        return 0;
    if (rf_pacemaker_read(runner, &pacemaker, err) < 0)
        return -1;
    if (!rf_pacemaker_moving(&pacemaker, replica.volume))
        return 0;
    rf_autofree char *guest = rf_format(RF_CIB_GUEST, replica.volume), *id = rf_format(RF_CIB_PIN, replica.volume);
    rf_autofree char *owner = rf_pacemaker_fence_owner(&pacemaker, replica.volume);
    const char *primary = owner ? owner : host, *other = rf_replica_peer(&replica, primary);
    if (!other)
        return rf_fail(err, RF_FAILED, "%s has no replica of %s", primary, name);
    if (rf_run_argv(runner, RF_ARGV("crm_resource", "--refresh", "--resource", guest), err) < 0 ||
        pin(runner, &pacemaker, replica.volume, primary, err) < 0 ||
        set_mode(runner, replica.volume, false, true, err) < 0 ||
        wait_role(runner, replica.volume, other, false, err) < 0 ||
        set_mode(runner, replica.volume, false, false, err) < 0)
        return -1;
    return rf_pacemaker_remove_constraint(runner, id, err);
}
