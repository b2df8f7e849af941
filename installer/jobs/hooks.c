/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/hooks.h"

#include "postinstall/backup/maintain.h"
#include "postinstall/cluster/staff_passwords.h"
#include "postinstall/ha/steps.h"
#include "postinstall/move/move.h"
#include "postinstall/network/cluster_steps.h"
#include "postinstall/office/enforce.h"
#include "postinstall/operations/pool_upkeep.h"
#include "postinstall/replication/follow.h"
#include "postinstall/sharing/follow.h"

rf_sync_hook *const rf_sync_hooks[] = {
    rf_cluster_network_follow, rf_move_recover, rf_replication_follow, rf_sharing_follow, rf_backup_report_damage,
    rf_pool_resume_fenced,     rf_ha_sync_hook, rf_enforce_share,      rf_staff_follow,   NULL,
};
