/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/pool_upkeep.h"

#include "postinstall/backup/source.h"
#include "postinstall/ceph/maintain.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/restoring.h"
#include "postinstall/storage/image.h"

#include <string.h>

/* QEMU repeats the failed write, and pauses the guest again if the pool is still full. */
static void resume(const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    rf_autolock struct rf_lock claim = {0};
    if (!rf_domain_paused_by_disk(guest->node->libvirt, name) ||
        rf_guest_claim_try(guest->node, name, RF_OP_START, &claim, NULL) <= 0 || rf_guest_restoring(guest))
        return;
    for (size_t i = 0; i < disks.count; i++)
        rf_image_prepare_growth(disks.items[i].image, 0, NULL);
    rf_domain_resume(guest->node->libvirt, name, NULL);
}

static void end_export(const struct rf_node_guest *guest)
{
    rf_autolock struct rf_lock claim = {0};
    if (rf_backup_source_busy(guest) &&
        rf_guest_claim_try(guest->node, guest->asked->name, RF_OP_EXPORT, &claim, NULL) > 0)
        rf_backup_source_recover(guest, NULL);
}

int rf_pool_resume_fenced(const rf_node_model *model, struct rf_step_env *env, rf_error **err)
{
    (void)env, (void)err;
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        const char *name = model->profile->storage.pools[i].name;
        rf_autojson json_t *pool = rf_pool_load(model->root, name);
        if (!rf_pool_fences_nodes(pool) || !rf_pool_available(model->root, name))
            continue;
        for (size_t j = 0; j < model->guests_count; j++) {
            rf_autofree char *place = rf_location_of(model->root, model->guests[j].asked->name, 0);
            if (strcmp(place, name) == 0)
                resume(&model->guests[j]);
        }
    }
    return 0;
}

void rf_pool_upkeep(const rf_node_model *model)
{
    for (size_t i = 0; i < model->guests_count; i++)
        if (rf_location_pooled(model->root, model->guests[i].asked->name)) {
            end_export(&model->guests[i]);
            resume(&model->guests[i]);
        }
    const struct rf_pool *ceph = rf_profile_own_ceph(model->profile);
    if (ceph && rf_pool_available(model->root, ceph->name))
        rf_ceph_remove_former(model->profile, NULL);
}
