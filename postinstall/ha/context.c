/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/context.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/cluster/update.h"

#include <string.h>

enum { POLL_MICROSECONDS = 500000 };

int rf_ha_reload(struct rf_ha *ha, rf_error **err)
{
    rf_cluster *fresh = rf_cluster_load(ha->model->root, err);
    if (!fresh)
        return -1;
    rf_cluster_free(ha->cluster);
    ha->cluster = fresh;
    return 0;
}

void rf_ha_clear(struct rf_ha *ha)
{
    rf_cluster_free(RF_STEAL(ha->cluster));
}

static char *lock_path(const char *kind, const char *name, rf_error **err)
{
    return rf_make_dirs(RF_HA_RUN, 0700, err) < 0 ? NULL : rf_format(RF_HA_RUN "/%s-%s.lock", kind, name);
}

int rf_ha_lock(const char *kind, const char *name, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *path = lock_path(kind, name, err);
    return path ? rf_lock_take(path, "richtfest ha", NULL, NULL, ret_lock, NULL, err) : -1;
}

int rf_ha_try_lock(const char *kind, const char *name, struct rf_lock *ret_lock, rf_error **err)
{
    rf_autofree char *path = lock_path(kind, name, err);
    return path ? rf_lock_try(path, "richtfest ha", ret_lock, err) : -1;
}

bool rf_ha_pause(double deadline)
{
    usleep(POLL_MICROSECONDS);
    return rf_now() < deadline;
}

static json_t *unchanged(const struct rf_replica *replica)
{
    return json_pack("{s:{s:{s:s,s:{s:s,s:s}}}}", "guests", replica->guest, "node", replica->host, "ha", "volume",
                     replica->volume, "state", rf_replica_state_name(replica->state));
}

int rf_ha_update_guest(const rf_cluster *cluster, rf_runner *runner, const struct rf_replica *replica, json_t *change,
                       bool minority, rf_error **err)
{
    rf_autojson json_t *patch = json_pack("{s:{s:o}}", "guests", replica->guest, change), *expect = unchanged(replica);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .minority = minority};
    return rf_cluster_update(cluster, runner, &update, err);
}

int rf_ha_set_state(const struct rf_ha *ha, const struct rf_replica *replica, enum rf_replica_state state,
                    rf_error **err)
{
    return rf_ha_change(ha, replica, json_pack("{s:s}", "state", rf_replica_state_name(state)), err);
}

int rf_ha_change(const struct rf_ha *ha, const struct rf_replica *replica, json_t *change, rf_error **err)
{
    return rf_ha_update_guest(ha->cluster, ha->env->runner, replica, json_pack("{s:o}", "ha", change), false, err);
}

int rf_ha_retire(const struct rf_ha *ha, const struct rf_replica *replica, const struct rf_retirement *how,
                 rf_error **err)
{
    rf_autojson json_t *expect = unchanged(replica);
    rf_autojson json_t *patch = json_pack("{s:{s:{s:n,s:s}},s:{s:{s:{s:s,s:O*}}}}", "guests", replica->guest, "ha",
                                          "node", ha->cluster->self->id, "settings", RF_HA_RETIRED, replica->volume,
                                          "guest", replica->guest, "keep", how ? how->keep : NULL);
    const struct rf_cluster_update update = {.patch = patch, .expect = expect, .without = how ? how->without : NULL};
    return rf_cluster_update(ha->cluster, ha->env->runner, &update, err);
}

int rf_ha_find(struct rf_ha *ha, const char *name, struct rf_replica *ret_replica, rf_error **err)
{
    if (rf_ha_reload(ha, err) < 0)
        return -1;
    if (!rf_replica_find(ha->cluster, name, ret_replica))
        return rf_fail(err, RF_FAILED, "the bundle no longer lists the replicas of %s; try again", name);
    return 0;
}

char *rf_ha_original_path(const char *root, const char *volume, size_t index)
{
    rf_autofree char *infix = rf_disk_infix(index);
    return rf_format("%s" RF_POOL_DIR "/.%s%s.original", root, volume, infix);
}

/* The boot disk's goes last, because it marks the copy as complete. */
int rf_ha_remove_originals(const char *volume, rf_error **err)
{
    for (size_t i = RF_GUEST_DISKS_MAX; i-- > 0;) {
        rf_autofree char *original = rf_ha_original_path("", volume, i);
        if (rf_remove_file(original, err) < 0)
            return -1;
    }
    return 0;
}
