/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/snapshot_expiry.h"

#include "base/core/memory.h"
#include "postinstall/ha/follow.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/snapshot.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"

#include <stdio.h>

static int expire(const struct rf_node_guest *guest, rf_runner *runner, time_t now, rf_error **err)
{
    const char *name = guest->asked->name;
    if (!rf_guest_is_local(guest) || rf_guest_placement(guest) == RF_GUEST_UNCONFIRMED)
        return 0;
    if (!rf_snapshot_any_expired(guest, now) ||
        (rf_guest_placement(guest) == RF_GUEST_HA && rf_domain_running(guest, NULL) != 1))
        return 0; /* a replicated disk is open only while its guest runs */
    rf_autolock struct rf_lock claim = {0};
    rf_autofree char *removed = NULL;
    if (rf_guest_claim_try(guest->node, name, RF_OP_SNAPSHOT, &claim, NULL) <= 0)
        return 0;
    if (rf_snapshot_remove_expired(guest, now, &removed, err) < 0)
        return -1;
    if (removed)
        fprintf(stderr, "<5>deleted the snapshot %s of %s after %d days\n", removed, name, RF_SNAPSHOT_DAYS);
    return rf_ha_publish(guest->node, runner, name, err);
}

enum { HOUR = 3600, WEEK = 7 * 24 * HOUR };

/* After a jump of the clock, or a long time without power, nothing expires for a week. */
static bool clock_is_steady(const rf_node_model *model, time_t now)
{
    const struct rf_record record = rf_record(model->root, RF_REC_EXPIRY_CLOCK, NULL);
    rf_autojson json_t *last = rf_record_load(record);
    const time_t seen = rf_json_integer(last, "seen", now);
    const time_t jumped = now - seen > WEEK ? now : rf_json_integer(last, "jumped", 0);
    rf_autojson json_t *next =
        json_pack("{s:I,s:I}", "seen", (json_int_t)now, "jumped", (json_int_t)(jumped > now ? 0 : jumped));
    if (!last || labs(now - seen) > HOUR)
        rf_record_save(record, next, NULL);
    return jumped > now || now - jumped > WEEK;
}

void rf_snapshots_expire(const rf_node_model *model, rf_runner *runner, time_t now)
{
    if (!clock_is_steady(model, now))
        return;
    for (size_t i = 0; i < model->guests_count; i++) {
        rf_autoerror rf_error *why = NULL;
        if (expire(&model->guests[i], runner, now, &why) == 0)
            continue;
        rf_autofree char *text = rf_error_text(why);
        fprintf(stderr, "<4>%s\n", text); /* the unit drops messages below journald's level "notice" */
    }
}
