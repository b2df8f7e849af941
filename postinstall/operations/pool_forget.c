/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/pool_forget.h"

#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/libvirt/replicated.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/location.h"
#include "postinstall/operations/pool_connect.h"

#include <limits.h>

int rf_pool_fail_unknown(const char *pool, rf_error **err)
{
    return rf_fail(err, RF_FAILED, "this node has no pool '%s'; 'richtfest pool list' lists them", pool);
}

static int check_lost(const char *root, const char *pool, const json_t *guests, bool confirmed, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const char *guest = json_string_value(json_array_get(guests, i));
        if (rf_pool_available(root, pool))
            return rf_fail(err, RF_FAILED, "pool %s works and has a disk of %s; move or delete that guest", pool,
                           guest);
        if (rf_domain_process(guest))
            return rf_fail(err, RF_FAILED, "%s still runs; power it off with 'sudo virsh destroy %s'", guest, guest);
        if (!confirmed)
            return rf_fail(err, RF_FAILED, "%s has a disk in pool %s; add --yes if the pool is lost for good", guest,
                           pool);
    }
    return 0;
}

/* Kept disks, and those of other virtual machines. Only its link tells which volume such a disk is. */
static int refuse_remaining(const char *root, const json_t *record, const char *pool, rf_error **err)
{
    const bool available = rf_pool_available(root, pool);
    const bool files = available && !rf_pool_ops_of(record)->volumes && !rf_pool_shared(record);
    rf_autofree char *pattern =
        rf_format("%s%s/%s/" RF_POOL_IMAGES "/*", root, available ? RF_POOLS_DIR : RF_POOL_LINKS, pool);
    rf_autofree char *list = NULL;
    for (rf_autolisting found = rf_list_matches(pattern); rf_listing_next(&found);) {
        char volume[PATH_MAX] = "";
        const bool link = readlink(found.path, volume, sizeof(volume) - 1) > 0;
        if (link || files)
            rf_append(&list, "%s%s", list ? ", " : "", found.name);
        if (link)
            rf_append(&list, " (%s)", volume);
    }
    return list ? rf_fail(err, RF_FAILED, "pool %s still has %s; add --yes to give that up", pool, list) : 0;
}

/* No record names the target of a move until its end. */
static int refuse_moves(const rf_node_model *model, rf_error **err)
{
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_autofree char *mover = rf_claim_holder(model, model->guests[i].asked->name, RF_OP_MOVE);
        if (mover)
            return rf_fail(err, RF_FAILED, "%s may be writing to this pool; try again when that has ended", mover);
    }
    return 0;
}

int rf_pool_give_up(const rf_node_model *model, const char *pool, bool confirmed, json_t *affected, rf_error **err)
{
    rf_autojson json_t *facts = rf_pool_facts(model->root), *record = rf_pool_load(model->root, pool);
    const json_t *guests = json_object_get(json_object_get(facts, pool), "guests");
    if (!guests)
        return rf_pool_fail_unknown(pool, err);
    if (refuse_moves(model, err) < 0 || check_lost(model->root, pool, guests, confirmed, err) < 0 ||
        (!confirmed && refuse_remaining(model->root, record, pool, err) < 0))
        return -1;
    for (size_t i = 0; i < json_array_size(guests); i++) {
        if (rf_location_drop(model->root, json_string_value(json_array_get(guests, i)), pool, err) < 0)
            return -1;
        json_array_append(affected, json_array_get(guests, i));
    }
    return rf_pool_forget(pool, err) < 0 ? -1 : rf_pool_ops_of(record)->volumes != 0;
}
