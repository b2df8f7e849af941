/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/ha/timing.h"

#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/ha/report.h"

static const struct rf_timers *const lan = &rf_timers[RF_TIMING_LAN], *const standard = &rf_timers[RF_TIMING_STANDARD];

const struct rf_timers *rf_timing_at_start(const rf_profile *profile, const rf_cluster *cluster)
{
    return rf_cluster_setting(cluster, RF_TIMING_SHORT_WAIT) ? lan : &rf_timers[profile->cluster.timing];
}

static bool all_run_short_timers(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker)
{
    for (size_t i = 0; i < ha->cluster->members_count; i++) {
        const struct rf_cluster_member *member = &ha->cluster->members[i];
        rf_autojson json_t *report = rf_pacemaker_online(pacemaker, member->id)
                                         ? rf_ha_report_of(ha->cluster, ha->env->runner, member, NULL)
                                         : NULL;
        if (!rf_same(rf_json_string(report, "timing"), lan->name))
            return false;
    }
    return true;
}

static int set_short_wait(const struct rf_ha *ha, bool set, rf_error **err)
{
    rf_autojson json_t *patch =
        json_pack("{s:{s:o}}", "settings", RF_TIMING_SHORT_WAIT, set ? json_true() : json_null());
    const struct rf_cluster_update update = {.patch = patch, .minority = !set};
    return rf_cluster_update(ha->cluster, ha->env->runner, &update, err);
}

/* After a failed update the next synchronization tries again. */
unsigned rf_timing_wait(const struct rf_ha *ha, const struct rf_pacemaker *pacemaker)
{
    const bool recorded = rf_cluster_setting(ha->cluster, RF_TIMING_SHORT_WAIT);
    if (ha->model->profile->cluster.timing != RF_TIMING_LAN)
        return standard->wait_seconds;
    if (recorded && rf_pacemaker_fencing_wait(pacemaker) == lan->wait_seconds)
        return lan->wait_seconds;
    const bool lower = all_run_short_timers(ha, pacemaker) && (recorded || set_short_wait(ha, true, NULL) == 0);
    return lower ? lan->wait_seconds : standard->wait_seconds;
}

int rf_timing_release(const struct rf_ha *ha, rf_error **err)
{
    if (ha->model->profile->cluster.timing == RF_TIMING_LAN || !rf_cluster_setting(ha->cluster, RF_TIMING_SHORT_WAIT))
        return 0;
    return set_short_wait(ha, false, err);
}
