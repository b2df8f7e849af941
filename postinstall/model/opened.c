/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/opened.h"

#include "base/core/memory.h"

rf_opened *rf_guest_open(const rf_node_model *model, const char *name)
{
    rf_opened *opened = rf_alloc(sizeof(*opened));
    const struct rf_node_guest *listed = rf_node_guest_named(model, name);
    *opened = (rf_opened){.model = model,
                          .name = name,
                          .listed = listed != NULL,
                          .guest = listed ?: &opened->unlisted,
                          .disks = rf_node_disks(model, name),
                          .entry = rf_cluster_entry(model->cluster, name),
                          .asked = {.name = (char *)name},
                          .unlisted = {.node = model, .asked = &opened->asked}};
    return opened;
}

void rf_opened_free(rf_opened *opened)
{
    if (opened)
        rf_guest_disks_clear(&opened->disks);
    free(opened);
}
