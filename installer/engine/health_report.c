/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/health_report.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "base/tools/certificate.h"
#include "installer/engine/on_node.h"
#include "installer/status/cluster_status.h"
#include "installer/status/disks.h"
#include "installer/status/last_run.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/health/outage.h"
#include "postinstall/monitor/alerts.h"
#include "postinstall/monitor/notify.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/renewal.h"
#include "postinstall/update/record.h"
#include "raid/disk/arrays.h"

#include <sys/statvfs.h>

static json_t *space_json(const char *path)
{
    struct statvfs space;
    if (statvfs(path, &space) < 0)
        return NULL;
    return json_pack("{s:I,s:I}", "size", (json_int_t)(space.f_blocks * space.f_frsize), "free",
                     (json_int_t)(space.f_bavail * space.f_frsize));
}

static json_t *guest_json(const struct rf_node_guest *guest, time_t now)
{
    rf_autofree char *outage = rf_outage_message(guest), *warning = rf_renewal_warning(guest, now);
    rf_autofree char *certificate = rf_proxy_acme_certificate(guest);
    json_t *entry = json_pack("{s:s,s:s*,s:s*}", "name", guest->asked->name, "hostname", guest->published,
                              "certificate_warning", warning);
    time_t from, until;
    if (rf_certificate_validity(certificate, &from, &until))
        json_object_set_new(entry, "expires", json_integer(until));
    if (rf_guest_is_local(guest))
        json_object_set_new(entry, "healthy", json_boolean(!outage && rf_guest_settled(guest)));
    if (rf_guest_is_local(guest) && outage)
        rf_problem_set(entry, "outage", "%s", outage);
    return entry;
}

static void add_guests(json_t *report, time_t now)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autoerror rf_error *error = NULL;
    if (rf_private_there("", &error) < 0 || rf_on_node_open_partly(&node, &error) < 0) {
        rf_autofree char *why = rf_error_text(error);
        json_object_set_new(report, "guests_error", json_string(why));
        return;
    }
    json_t *guests = json_array();
    for (size_t i = 0; i < node.model->guests_count; i++)
        json_array_append_new(guests, guest_json(&node.model->guests[i], now));
    json_object_set_new(report, "guests", guests);
    json_t *backup = rf_backup_status(node.model);
    if (backup)
        json_object_set_new(report, "backup", backup);
}

json_t *rf_health_report(const rf_profile *profile)
{
    const time_t now = time(NULL);
    rf_autojson json_t *arrays = rf_arrays_json("", profile->storage.missing), *alerts = rf_notify_load("");
    rf_automachine rf_machine *machine = rf_disks_of_node();
    rf_autojson json_t *disks = rf_disks_json(profile, machine, arrays);
    json_t *space = json_pack("{s:o*,s:o*}", "system", space_json("/"), "images",
                              rf_is_mounted(RF_POOL_DIR) ? space_json(RF_POOL_DIR) : NULL);
    json_t *report = json_pack("{s:I,s:s,s:O,s:O,s:o?,s:o,s:o,s:{s:o},s:o*,s:o*}", "time", (json_int_t)now, "version",
                               RF_VERSION, "arrays", arrays, "disks", disks, "smart", rf_smart_cached(disks, now),
                               "space", space, "updates", rf_update_status("", profile, rf_running_root(), now),
                               "alerts", "channels", rf_notify_channels("", profile, alerts), "cluster",
                               rf_membership_json(profile), "last_run", rf_last_run_json(RF_STATE_LAST_RUN));
    add_guests(report, now);
    return report;
}
