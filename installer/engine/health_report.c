/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/health_report.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/private.h"
#include "image/medium/medium.h"
#include "installer/boot/root_change.h"
#include "installer/deploy/join.h"
#include "installer/engine/encryption.h"
#include "installer/engine/health_guests.h"
#include "installer/engine/on_node.h"
#include "installer/run/addresses.h"
#include "installer/run/audit.h"
#include "installer/run/keep_profile.h"
#include "installer/status/cluster_status.h"
#include "installer/status/disks.h"
#include "installer/status/exposure.h"
#include "installer/status/fallen.h"
#include "installer/status/last_run.h"
#include "installer/status/md_news.h"
#include "installer/status/network_status.h"
#include "installer/status/pools.h"
#include "installer/status/trusted_keys.h"
#include "installer/status/undelivered.h"
#include "installer/status/upkeep_status.h"
#include "postinstall/backup/problems.h"
#include "postinstall/backup/status.h"
#include "postinstall/ha/problems.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/network/cluster_status.h"
#include "postinstall/node/status.h"
#include "postinstall/office/vpn_users.h"
#include "postinstall/operations/activity.h"
#include "postinstall/replication/status.h"
#include "postinstall/uplink/uplink.h"
#include "profiles/drift.h"
#include "profiles/values/sshkey.h"
#include "raid/disk/arrays.h"

#include <string.h>
#include <sys/statvfs.h>

static double uptime(void)
{
    rf_autofree char *text = rf_read_line("/proc/uptime");
    return text ? strtod(text, NULL) : 0;
}

static json_t *node_json(const rf_profile *profile)
{
    rf_autofree char *addresses = rf_addresses_text();
    rf_autojson json_t *facts = rf_uplink_facts("");
    rf_autofree char *uplink = rf_uplink_text(facts);
    rf_autofree char *built = rf_read_line(RF_BUILD_DATE_FILE);
    return json_pack("{s:s,s:s?,s:s,s:f,s:s,s:s*,s:s*}", "id", profile->node.id, "hostname", profile->node.hostname,
                     "version", RF_VERSION, "uptime", uptime(), "addresses", addresses, "uplink", uplink, "built",
                     built);
}

/* NULL if they cannot be read: the rest of the report does not depend on them. */
static json_t *roots_json(rf_runner *runner)
{
    rf_autofree char *mounts = NULL;
    rf_autoroots rf_roots *roots = NULL;
    if (rf_read_file(RF_BOOT_MOUNTS, RF_BOOT_MOUNTS_MAX, &mounts, NULL, NULL) < 0 || rf_roots_enter(runner, NULL) < 0 ||
        rf_roots_read(RF_ROOTS_TOP, rf_boot_running(mounts), &roots, NULL) < 0)
        return NULL;
    return rf_roots_json(roots);
}

static json_t *encryption_json(const rf_profile *profile, const rf_machine *machine, rf_runner *runner)
{
    rf_autolayout rf_layout *layout = NULL;
    rf_encryption_layout(profile, machine, &layout, NULL);
    return rf_encryption_json(runner, layout);
}

static json_t *vpn_json(const rf_profile *profile)
{
    json_t *peers = json_array();
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        json_array_append_new(peers, json_string(profile->access.vpn.peers[i].name));
    return json_pack("{s:o}", "peers", peers);
}

static json_t *profile_json(const rf_profile *profile)
{
    char whole[RF_SHA256_HEX], own[RF_SHA256_HEX];
    json_t *keys = json_object();
    rf_sha256(profile->text, strlen(profile->text), whole);
    rf_drift_own_digest(profile, own);
    for (size_t i = 0; i < profile->node.admins_count; i++)
        for (size_t k = 0; k < profile->node.admins[i].ssh_keys_count; k++) {
            rf_autofree char *fingerprint = rf_ssh_key_fingerprint(profile->node.admins[i].ssh_keys[k]);
            json_object_set_new(keys, fingerprint, json_string(profile->node.admins[i].name));
        }
    return json_pack("{s:s,s:s,s:o,s:o,s:b,s:b}", "sha256", whole, "own_sha256", own, "digests",
                     rf_drift_digests(profile), "admin_keys", keys, "fleet", profile->access.fleet, "pending",
                     rf_profile_pending());
}

static json_t *volume_json(const char *path)
{
    struct statvfs space;
    if (statvfs(path, &space) < 0)
        return NULL;
    return json_pack("{s:I,s:I}", "size", (json_int_t)(space.f_blocks * space.f_frsize), "free",
                     (json_int_t)(space.f_bavail * space.f_frsize));
}

static json_t *space_json(void)
{
    json_t *images = rf_pool_unmounted("")        ? json_pack("{s:b}", "unmounted", true)
                     : rf_is_mounted(RF_POOL_DIR) ? volume_json(RF_POOL_DIR)
                                                  : NULL;
    return json_pack("{s:o*,s:o*}", "system", volume_json("/"), "images", images);
}

static void add_storage(json_t *report, const rf_profile *profile, const rf_machine *machine, rf_runner *runner)
{
    rf_autojson json_t *arrays = rf_arrays_json("", profile->storage.missing);
    rf_autofree char *old_disk = rf_read_line(RF_OLD_DISK);
    rf_autojson json_t *pools = rf_pools_json(profile, machine, arrays);
    if (pools)
        json_object_set(report, "pools", pools);
    json_object_set_new(report, "disks", rf_disks_json(profile, machine, arrays));
    json_object_set(report, "arrays", arrays);
    json_object_set_new(report, "old_disk", json_pack("s?", old_disk));
    json_object_set_new(report, "encryption", encryption_json(profile, machine, runner) ?: json_null());
    json_object_set_new(report, "space", space_json());
}

/* No check reads these. Boot environments come last, because reading them enters a mount namespace. */
static void add_details(json_t *report, const rf_profile *profile, const rf_machine *machine, rf_runner *runner)
{
    rf_autofree char *stopped = rf_stopped_text("");
    json_object_set_new(report, "report", rf_undelivered_json(RF_STATE_SPOOL));
    json_object_set_new(report, "storage", rf_join_look(profile, machine));
    json_object_set_new(report, "md_news", rf_md_news_json(RF_STATE_MD_NEWS));
    json_object_set_new(report, "stopped", json_pack("s?", stopped));
    json_object_set_new(report, "profile", profile_json(profile));
    json_object_set_new(report, "vpn", vpn_json(profile));
    json_object_set_new(report, "roots", roots_json(runner) ?: json_null());
}

static void add_if_any(json_t *report, const char *key, json_t *value)
{
    if (value)
        json_object_set_new(report, key, value);
}

/* The profile is read leniently here: alerts matter most when something is wrong. */
static void add_modelled(json_t *report, rf_runner *runner, enum rf_report_depth depth)
{
    rf_autoonnode struct rf_on_node node = {0};
    rf_autoerror rf_error *error = NULL;
    const bool known = rf_on_node_open_partly(&node, &error) == 0 && rf_private_there("", &error) == 0;
    if (known && depth == RF_REPORT_PROBED)
        rf_vpn_users_check(node.model, rf_users_if_reachable, time(NULL));
    json_t *watch = rf_health_guests(known ? node.model : NULL, json_object_get(report, "guests"), runner, time(NULL));
    rf_autofree char *why = rf_error_text(error);
    add_if_any(watch, "error", known ? NULL : json_string(why) ?: json_string("see 'sudo richtfest status'"));
    json_object_set_new(report, "watch", watch);
    if (!node.model)
        return;
    rf_cluster_network_status(node.model, runner, json_object_get(report, "network"));
    rf_exposure_status_add(json_object_get(report, "network"), node.model, runner, depth != RF_REPORT_WATCHED);
    rf_pools_check_failover(json_object_get(report, "pools"), node.model);
    add_if_any(report, "ha", rf_ha_problems(node.model, runner, time(NULL)));
    add_if_any(report, "operations", rf_activity_status(node.model, time(NULL)));
    add_if_any(report, "trusted", known && depth != RF_REPORT_WATCHED ? rf_trusted_keys(node.model) : NULL);
    add_if_any(report, "backup", rf_backup_status(node.model));
    add_if_any(report, "former_backup", rf_backup_former_status(node.model));
    add_if_any(report, "replication", known ? rf_replication_status(node.model, time(NULL)) : NULL);
}

json_t *rf_health_report(const rf_profile *profile, enum rf_report_depth depth, rf_error **err)
{
    json_t *guests = NULL;
    if (depth != RF_REPORT_WATCHED) {
        guests = (depth == RF_REPORT_PROBED ? rf_node_status_json : rf_node_status_recorded)(profile, NULL, err);
        if (!guests)
            return NULL;
    }
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_automachine rf_machine *machine = rf_disks_of_node();
    json_t *report = json_pack("{s:o,s:o*,s:o?,s:o}", "node", node_json(profile), "guests", guests, "last_run",
                               rf_last_run_json(RF_STATE_LAST_RUN), "network", rf_network_status());
    add_storage(report, profile, machine, runner);
    rf_upkeep_status_add(report, profile, depth != RF_REPORT_PROBED);
    add_modelled(report, runner, depth);
    json_object_set_new(report, "audit", rf_audit_status(profile));
    add_if_any(report, "cluster", rf_membership_json(profile, runner));
    if (depth != RF_REPORT_WATCHED)
        add_details(report, profile, machine, runner);
    add_if_any(report, "recorded", depth == RF_REPORT_PROBED ? NULL : json_true());
    json_object_set_new(report, "time", json_integer(time(NULL)));
    return report;
}
