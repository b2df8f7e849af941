/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/recover.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/records.h"
#include "postinstall/backup/series.h"
#include "postinstall/cluster/refresh.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/placement.h"
#include "postinstall/storage/image.h"

#include <time.h>

/* As `backup restore --at` takes it. */
static char *choice_of(const json_t *order)
{
    const char *snapshot = rf_json_string(order, "snapshot");
    return snapshot ? rf_strdup(snapshot) : rf_series_cutoff_text(rf_json_integer(order, "before", 0));
}

int rf_recover_guests(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    rf_autofree char *state = rf_node_path(model, RF_STATE_DIR);
    for (size_t i = 0; i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
        const json_t *order = json_object_get(rf_cluster_guest(model->cluster, guest->asked->name), "restore");
        rf_autofree char *choice = choice_of(order);
        if (!order || rf_guest_placement(guest) != RF_GUEST_LOST || rf_pool_may_hang(disks.items[0].path) ||
            rf_exists(disks.items[0].path))
            continue;
        if (rf_restore_mark(state, guest->asked, guest->address, choice, err) < 0 ||
            rf_cluster_report_found(model->cluster, env->runner, guest->asked->name, err) < 0)
            return rf_wrap(err, "cannot schedule the restore of %s", guest->asked->name);
    }
    return 0;
}
