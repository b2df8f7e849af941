/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/engine/health_checks.h"

#include "base/core/memory.h"
#include "installer/engine/encryption.h"
#include "installer/status/last_run.h"
#include "postinstall/libvirt/drift.h"
#include "postinstall/update/record.h"
#include "raid/disk/arrays.h"

#include <string.h>

enum {
    FULL_PERCENT = 90,
    REBOOT_SECONDS = 8 * 24 * 3600, /* a weekly window has passed by then */
    TRANSITION_SECONDS = 3600,      /* for creating, booting, moving or replicating a guest */
    CONFIRM_SECONDS = 120,          /* until the next check, for services and guests that may be starting */
    STALE_SECONDS = 2 * 3600,       /* after a boot, the hourly login checks have no results yet */
};

#define CHECK(name)                                                                                                    \
    static void name(const json_t *item, __attribute__((unused)) const json_t *report, struct rf_finding *finding)

CHECK(network_down)
{
    finding->delay = rf_json_true(item, "cluster_services") ? CONFIRM_SECONDS : 0;
    if (rf_json_false(item, "healthy"))
        finding->message = rf_format("network: %s", rf_json_field(item, "problem"));
}

CHECK(public_unreachable)
{
    finding->delay = CONFIRM_SECONDS;
    if (rf_json_string(item, "public_problem"))
        finding->message = rf_format("public ports or the guests' IPv6 do not work: %s; run 'sudo richtfest apply "
                                     "--node'",
                                     rf_json_field(item, "public_problem"));
}

CHECK(link_down)
{
    if (rf_json_string(item, "problem"))
        finding->message = rf_format("link %s: %s", rf_json_field(item, "name"), rf_json_field(item, "problem"));
}

CHECK(membership_unconfirmed)
{
    if (rf_json_false(item, "healthy"))
        finding->message = rf_format("cluster membership: %s", rf_json_field(item, "problem"));
}

static bool mesh_disconnected(const json_t *report, const char *node)
{
    const json_t *mesh = json_object_get(json_object_get(report, "network"), "mesh");
    for (size_t i = 0; i < json_array_size(mesh); i++)
        if (rf_json_is(json_array_get(mesh, i), "node", node))
            return rf_json_false(json_array_get(mesh, i), "connected");
    return false;
}

CHECK(member_unreachable)
{
    const char *node = rf_json_field(item, "node");
    if (rf_json_false(item, "reachable"))
        finding->message = rf_format("cluster member %s is unreachable; see 'sudo richtfest status --cluster', and if "
                                     "it is dead, run 'sudo richtfest guest recover --from %s'",
                                     node, node);
    else if (mesh_disconnected(report, node))
        finding->message =
            rf_format("there is no mesh connection to cluster member %s; see 'sudo richtfest status'", node);
}

CHECK(quorum_lost)
{
    if (rf_json_false(item, "majority"))
        finding->message = rf_strdup("this node reaches no majority of the cluster: the configuration cannot change");
}

CHECK(witness_lost)
{
    if (rf_json_false(item, "votes"))
        finding->message = rf_format("the witness at %s does not vote, so the loss of a node would stop all highly "
                                     "available guests; check that it is running and reachable",
                                     rf_json_field(item, "endpoint"));
}

CHECK(booted_from_stale_disk)
{
    if (json_is_string(item))
        finding->message = rf_strdup(json_string_value(item));
}

CHECK(disk_unbootable)
{
    if (!rf_json_true(item, "well"))
        finding->message =
            rf_format("disk %lld (%s) cannot boot the node on its own: %s", rf_json_integer(item, "member", 0),
                      rf_json_string(item, "identity") ?: "missing", rf_json_field(item, "why"));
}

CHECK(smart_warning)
{
    finding->fails = rf_json_false(item, "passed");
    if (rf_json_string(item, "warning"))
        finding->message = rf_format("replace disk %s (%s): %s", rf_json_field(item, "name"),
                                     rf_json_field(item, "identity"), rf_json_field(item, "warning"));
}

CHECK(array_degraded)
{
    rf_autojson json_t *alone = json_pack("[O]", item);
    rf_autofree char *failed = rf_update_names(json_object_get(item, "failed"));
    if (!rf_arrays_well(alone))
        finding->message =
            rf_format("array %s needs attention: it is %s, with %lld of %lld members working%s%s",
                      rf_json_field(item, "name"), rf_json_field(item, "state"), rf_json_integer(item, "working", 0),
                      rf_json_integer(item, "members", 0), *failed ? "; faulty: " : "", failed);
}

CHECK(array_missing)
{
    rf_autofree char *absent = rf_arrays_absent_text(item);
    if (*absent)
        finding->message = RF_STEAL(absent);
}

CHECK(encryption_locked)
{
    if (!rf_encryption_well(item))
        finding->message = rf_format("the encrypted volumes are %s; run 'sudo richtfest unlock'",
                                     rf_json_true(item, "open") ? "not mounted" : "locked");
}

CHECK(images_unmounted)
{
    if (rf_json_true(item, "unmounted"))
        finding->message = rf_strdup("the images volume is not mounted; see 'systemctl status "
                                     "var-lib-libvirt-images.mount'");
}

static char *full(const json_t *space, const char *volume)
{
    if (rf_json_integer(space, "free", 0) >= rf_json_integer(space, "size", 0) / 100 * (100 - FULL_PERCENT))
        return NULL;
    return rf_format("the %s volume is more than %d %% full", volume, FULL_PERCENT);
}

CHECK(system_full)
{
    finding->message = full(item, "system");
}

CHECK(images_full)
{
    finding->message = full(item, "images");
}

CHECK(guests_unknown)
{
    if (rf_json_string(item, "error"))
        finding->message = rf_format("the guests cannot be checked: %s", rf_json_field(item, "error"));
}

CHECK(guest_unhealthy)
{
    if (!rf_json_false(item, "healthy") || rf_json_true(item, "stale") || rf_json_true(item, "stopped"))
        return;
    if (rf_json_string(item, "outage")) {
        finding->message = rf_format("guest %s", rf_json_field(item, "outage"));
        return;
    }
    finding->delay = TRANSITION_SECONDS;
    finding->message = rf_format("guest %s is unhealthy: %s", rf_json_field(item, "name"),
                                 rf_json_string(item, "cause") ?: "see 'sudo richtfest status'");
}

CHECK(guest_unchecked)
{
    finding->delay = STALE_SECONDS;
    if (rf_json_true(item, "stale") && !rf_json_true(item, "stopped"))
        finding->message = rf_format("guest %s has had no recent check; run 'sudo richtfest status', and see "
                                     "'journalctl -u richtfest-watch -u richtfest-logins'",
                                     rf_json_field(item, "name"));
}

CHECK(guest_drifted)
{
    const char *name = rf_json_field(item, "name");
    rf_autofree char *words = rf_drift_arguments(json_object_get(item, "drift"));
    finding->delay = TRANSITION_SECONDS; /* a stopped guest may still be shutting down */
    if (words)
        finding->message = rf_format("guest %s was changed outside the profile; keep that with 'sudo richtfest guest "
                                     "set %s %s', or undo it with 'sudo richtfest apply --node'",
                                     name, name, words);
}

CHECK(certificate_overdue)
{
    if (rf_json_string(item, "certificate_warning"))
        finding->message = rf_strdup(rf_json_field(item, "certificate_warning"));
}

static bool has_reason(const json_t *verdict, const char *const *reasons)
{
    for (; *reasons; reasons++)
        if (rf_json_is(verdict, "reason", *reasons))
            return true;
    return false;
}

CHECK(guest_unprotected)
{
    static const char *const planned[] = {"pending", "enabling", "disabling", "moving", NULL};
    static const char *const starting[] = {"not-running", "standby-not-ready", NULL};
    static const char *const off[] = {"not-running", "no-current-replica", NULL}, *const resync[] = {"resync", NULL};
    const json_t *verdict = json_object_get(item, "ha");
    if (!rf_json_false(verdict, "protected") || rf_json_is(verdict, "reason", "stopped") ||
        rf_json_true(item, "stopped"))
        return;
    finding->delay = has_reason(verdict, planned)    ? TRANSITION_SECONDS
                     : has_reason(verdict, starting) ? CONFIRM_SECONDS
                                                     : 0;
    finding->message = rf_format("highly available guest %s %s: %s", rf_json_field(item, "name"),
                                 has_reason(verdict, off) ? "is not running" : "cannot fail over",
                                 has_reason(verdict, resync) ? "a replica is resynchronizing" /* no percentage */
                                                             : rf_json_field(verdict, "detail"));
}

CHECK(replica_full)
{
    if (rf_json_string(json_object_get(item, "ha"), "growth_error"))
        finding->message = rf_format("the replicated volume of guest %s is filling up and cannot be enlarged; "
                                     "'sudo richtfest status' shows the cause",
                                     rf_json_field(item, "name"));
}

CHECK(job_failed)
{
    if (json_object_get(item, "failure")) /* the cause may differ with each hourly attempt */
        finding->message =
            rf_format("job %s failed; 'sudo richtfest status' shows the cause", rf_json_field(item, "id"));
}

CHECK(job_overdue)
{
    if (rf_json_true(item, "overdue"))
        finding->message = rf_format("job %s is overdue", rf_json_field(item, "id"));
}

CHECK(update_failed)
{
    if (rf_json_true(item, "automatic") && rf_json_string(item, "error"))
        finding->message = rf_format("the node's update failed: %s", rf_json_field(item, "error"));
}

static bool lists(const json_t *item, const char *key, const json_t *name)
{
    for (size_t i = 0; i < json_array_size(json_object_get(item, key)); i++)
        if (json_equal(json_array_get(json_object_get(item, key), i), name))
            return true;
    return false;
}

/* The deferred ones wait for the window, and the new ones for the night. */
CHECK(update_held)
{
    rf_autojson json_t *held = json_array();
    size_t index;
    json_t *name;
    json_array_foreach(json_object_get(item, "pending"), index, name)
    {
        if (!lists(item, "deferred", name) && !lists(item, "new", name))
            json_array_append(held, name);
    }
    rf_autofree char *names = rf_update_names(held);
    if (rf_json_true(item, "automatic") && *names && !rf_json_true(item, "installing") &&
        !rf_json_string(item, "error") && !rf_json_string(item, "postponed"))
        finding->message = rf_format("updates are held back: %s; unless they are on hold, 'sudo apt upgrade' installs "
                                     "them, also those that are not from Debian",
                                     names);
}

CHECK(update_paused)
{
    if (rf_json_true(item, "paused"))
        finding->message = rf_strdup("the node runs its snapshot from before an update, so automatic updates are "
                                     "paused; 'sudo richtfest update' resumes them");
}

CHECK(update_overdue)
{
    if (rf_json_true(item, "overdue") && !rf_json_true(item, "paused"))
        finding->message = rf_strdup("security updates are overdue; see 'sudo richtfest status'");
}

CHECK(reboot_overdue)
{
    const json_int_t now = rf_json_integer(report, "time", 0);
    if (json_array_size(json_object_get(item, "reboot_required")) &&
        now - rf_json_integer(item, "reboot_since", now) > REBOOT_SECONDS)
        finding->message = rf_strdup("an update has been waiting for a reboot for more than a week");
}

CHECK(run_failed)
{
    if (!rf_last_run_well(item))
        finding->message = rf_last_run_text(item);
}

CHECK(removal_unfinished)
{
    finding->message = rf_format("the removal of admin %s is unfinished, so guests may still accept the admin's keys; "
                                 "repeat 'richtfest fleet remove-admin DIR %s' on the workstation",
                                 rf_json_field(item, "name"), rf_json_field(item, "name"));
}

CHECK(channel_broken)
{
    if (rf_json_string(item, "value"))
        finding->message =
            rf_format("alerts to %s are not delivered; run 'sudo richtfest alerts test'", rf_json_field(item, "name"));
}

CHECK(heartbeat_failed)
{
    if (json_is_string(item))
        finding->message = rf_strdup("the call of monitoring.heartbeat fails; 'sudo richtfest status' shows the cause");
}

#define GUESTS "watch.guests", "name"
#define JOBS "backup.jobs", "id"

const struct rf_check rf_checks[] = {
    {"network", "network", NULL, network_down, .fails = true, .summary = "the network", .event = true},
    {"public", "network", NULL, public_unreachable, .fails = true, .summary = "the public ports", .event = true},
    {"storage-link/*", "network.links", "name", link_down, .fails = true, .summary = "link *", .event = true},
    {"cluster", "cluster", NULL, membership_unconfirmed, .fails = true, .summary = "the cluster membership"},
    {"cluster/*", "cluster.peers", "node", member_unreachable, .event = true},
    {"cluster-profile", "cluster", .list = "profile_problems", .event = true},
    {"quorum", "cluster", NULL, quorum_lost, .event = true},
    {"witness", "cluster.witness", NULL, witness_lost, .event = true},
    {"boot/stale-disk", "old_disk", NULL, booted_from_stale_disk, .fails = true, .summary = "a disk", .event = true},
    {"disk/*", "disks", "member", disk_unbootable, .fails = true, .summary = "a disk"},
    {"smart/*", "smart", "identity", smart_warning, .summary = "a disk", .event = true},
    {"md/*", "arrays", "name", array_degraded, .fails = true, .summary = "an array"},
    {"md", "arrays", NULL, array_missing, .fails = true, .summary = "an array"},
    {"encryption", "encryption", NULL, encryption_locked, .fails = true, .summary = "the encryption"},
    {"images", "space.images", NULL, images_unmounted, .fails = true, .summary = "the images volume"},
    {"space/system", "space.system", NULL, system_full, .event = true},
    {"space/images", "space.images", NULL, images_full, .event = true},
    {"pool/*/", "pools", "name", .list = "problems", .summary = "pool *", .event = true},
    {"guests", "watch", NULL, guests_unknown, .fails = false},
    {"watch/*", GUESTS, guest_unhealthy, .fails = true, .summary = "guest *"},
    {"watch/*/stale", GUESTS, guest_unchecked, .fails = true, .event = true},
    {"watch/*/drift", GUESTS, guest_drifted, .fails = false},
    {"watch/*/certificate", GUESTS, certificate_overdue, .fails = false},
    {"guest/*/", GUESTS, .list = "condition.problems", .summary = "guest *", .event = true},
    {"ha/*", GUESTS, guest_unprotected, .event = true},
    {"ha/*/space", GUESTS, replica_full, .event = true},
    {"ha/", "ha", .list = "problems", .event = true},
    {"*", JOBS, job_failed, .fails = true, .summary = "the backups", .needs_records = true},
    {"*/overdue", JOBS, job_overdue, .fails = true, .summary = "the backups", .needs_records = true},
    {"backup/", "backup", .list = "problems", .summary = "the backups", .event = true, .needs_records = true},
    {"backup/", "former_backup", .list = "problems", .event = true, .needs_records = true},
    {"replication/", "replication", .list = "problems", .summary = "the replication", .event = true,
     .needs_records = true},
    {"operation/", "operations", .list = "problems", .summary = "an unfinished operation", .event = true},
    {"damage/", "operations", .list = "damaged", .summary = "a disk image", .event = true},
    {"update", "updates", NULL, update_failed, .fails = false},
    {"update/held", "updates", NULL, update_held, .event = true},
    {"update/paused", "updates", NULL, update_paused, .event = true},
    {"update/overdue", "updates", NULL, update_overdue, .event = true},
    {"update/reboot", "updates", NULL, reboot_overdue, .event = true},
    {"update/", "updates", .list = "problems", .event = true},
    {"apply", "last_run", NULL, run_failed, .fails = true, .summary = "the last run"},
    {"admin/*", "security.locked_admins", "name", removal_unfinished, .event = true},
    {"audit/", "audit", .list = "problems", .summary = "the audit log", .event = true},
    {"alerts/*", "alerts.channels", "name", channel_broken, .event = true},
    {"heartbeat", "alerts.heartbeat", NULL, heartbeat_failed, .event = true},
    {0},
};
