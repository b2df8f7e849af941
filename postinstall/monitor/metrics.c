/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/metrics.h"

#include "base/core/memory.h"

#include <string.h>

/* A value is a number, a boolean or an array's length. Absent values yield no sample. */
static const struct gauge {
    const char *name;
    const char *source;            /* a dotted path to an object, or to a list with one sample per element */
    const char *label, *label_key; /* for lists */
    const char *value;             /* a dotted path from there */
    const char *help;
} gauges[] = {
    {"monitor_timestamp_seconds", "", NULL, NULL, "time", "When these metrics were collected."},
    {"array_members", "arrays", "array", "name", "members", "Members that the array should have."},
    {"array_members_working", "arrays", "array", "name", "working", "Members that are in sync."},
    {"pool_available", "pools", "pool", "name", "available", "Whether the storage pool is mounted and readable."},
    {"pool_size_bytes", "pools", "pool", "name", "size", "Size of the storage pool."},
    {"pool_free_bytes", "pools", "pool", "name", "free", "Free space in the storage pool."},
    {"pool_members", "pools", "pool", "name", "array.members", "Members that the pool's array should have."},
    {"pool_members_working", "pools", "pool", "name", "array.working", "Members that are in sync."},
    {"disk_healthy", "disks", "member", "member", "well", "Whether the disk is present and bootable, or a spare."},
    {"smart_passed", "smart", "disk", "identity", "passed", "Result of the SMART health check."},
    {"smart_temperature_celsius", "smart", "disk", "identity", "temperature", "Temperature of the disk."},
    {"smart_wear_percent", "smart", "disk", "identity", "wear_percent", "Write endurance used."},
    {"smart_pending_sectors", "smart", "disk", "identity", "pending_sectors", "Unreadable sectors."},
    {"smart_reallocated_sectors", "smart", "disk", "identity", "reallocated_sectors", "Reallocated sectors."},
    {"smart_media_errors", "smart", "disk", "identity", "media_errors", "NVMe media errors."},
    {"guest_healthy", "watch.guests", "guest", "name", "healthy", "Whether the guest passed its periodic checks."},
    {"guest_updates_failed", "watch.guests", "guest", "name", "condition.updates_failed",
     "Whether the guest's last update failed."},
    {"guest_reboot_required", "watch.guests", "guest", "name", "condition.reboot_required",
     "Whether an update in the guest waits for a reboot."},
    {"guest_end_of_support_timestamp_seconds", "watch.guests", "guest", "name", "condition.application.end_of_support",
     "End of support of the guest's application."},
    {"guest_protected", "watch.guests", "guest", "name", "ha.protected",
     "Whether the highly available guest can fail over."},
    {"certificate_expiry_timestamp_seconds", "watch.guests", "hostname", "hostname", "expires",
     "End of the ACME certificate."},
    {"backup_success_timestamp_seconds", "backup.jobs", "task", "id", "success.time", "Last success of the job."},
    {"backup_duration_seconds", "backup.jobs", "task", "id", "success.seconds", "Duration of that run."},
    {"backup_overdue", "backup.jobs", "task", "id", "overdue", "Whether the job is overdue."},
    {"restore_done_bytes", "backup.restores", "guest", "guest", "done", "Data that a live restore has fetched."},
    {"restore_size_bytes", "backup.restores", "guest", "guest", "total", "Data in its backup."},
    {"restore_remaining_seconds", "backup.restores", "guest", "guest", "seconds_left", "Estimated time to its end."},
    {"replication_point_timestamp_seconds", "replication.guests", "guest", "name", "time", "Time of the guest's copy."},
    {"replication_overdue", "replication.guests", "guest", "name", "overdue", "Whether the copy is overdue."},
    {"replication_failures", "replication.guests", "guest", "name", "failures", "Transfers that failed in a row."},
    {"replication_bytes", "replication.guests", "guest", "name", "success.bytes", "Size of the last transfer."},
    {"replication_duration_seconds", "replication.guests", "guest", "name", "success.seconds", "Its duration."},
    {"update_success_timestamp_seconds", "updates", NULL, NULL, "succeeded", "Last successful update of the node."},
    {"updates_pending", "updates", NULL, NULL, "pending", "Updates that are not installed."},
    {"update_check_failed", "updates", NULL, NULL, "check_failed", "Whether that count may be too low."},
    {"reboot_reasons", "updates", NULL, NULL, "reboot_required", "Outdated programs that require a reboot."},
    {"cluster_healthy", "cluster", NULL, NULL, "healthy", "Whether the node is a confirmed cluster member."},
    {"cluster_member_reachable", "cluster.peers", "node", "node", "reachable", "Whether the other member answers."},
    {"cluster_witness_votes", "cluster.witness", NULL, NULL, "votes", "Whether the witness votes."},
    {"network_healthy", "network", NULL, NULL, "healthy", "Whether the gateway answers and the mesh's services run."},
};

const json_t *rf_report_value(const json_t *json, const char *path)
{
    for (size_t length; *path; path += length + (path[length] == '.')) {
        length = strcspn(path, ".");
        json = json_object_getn(json, path, length);
    }
    return json;
}

static char *escaped(const char *text)
{
    rf_autofree char *first = rf_replace(text, "\\", "\\\\"), *second = rf_replace(first, "\"", "\\\"");
    return rf_replace(second, "\n", "\\n");
}

static void append_header(char **text, const char *name, const char *help)
{
    rf_append(text, "# HELP richtfest_%s %s\n# TYPE richtfest_%s gauge\n", name, help, name);
}

static void append_family(char **text, const char *name, const char *help, const char *samples)
{
    if (!samples)
        return;
    append_header(text, name, help);
    rf_append(text, "%s", samples);
}

static void append_sample(char **text, const struct gauge *gauge, const json_t *object)
{
    const json_t *value = rf_report_value(object, gauge->value);
    if (!json_is_number(value) && !json_is_boolean(value) && !json_is_array(value))
        return;
    rf_append(text, "richtfest_%s", gauge->name);
    if (gauge->label) {
        const char *name = rf_json_string(object, gauge->label_key);
        rf_autofree char *label =
            name ? escaped(name) : rf_format("%lld", rf_json_integer(object, gauge->label_key, 0));
        rf_append(text, "{%s=\"%s\"}", gauge->label, label);
    }
    const double number = json_is_array(value) ? (double)json_array_size(value) : json_number_value(value);
    rf_append(text, " %.15g\n", json_is_true(value) ? 1 : number);
}

static void append_gauge(char **text, const struct gauge *gauge, const json_t *report)
{
    const json_t *source = rf_report_value(report, gauge->source);
    rf_autofree char *samples = NULL;
    if (!gauge->label)
        append_sample(&samples, gauge, source);
    for (size_t i = 0; i < json_array_size(source); i++)
        append_sample(&samples, gauge, json_array_get(source, i));
    append_family(text, gauge->name, gauge->help, samples);
}

static char *label_of(const json_t *object, const char *key)
{
    return escaped(rf_json_string(object, key) ?: "");
}

static void append_filesystems(char **text, const json_t *report, const char *key, const char *help)
{
    rf_autofree char *name = rf_format("guest_filesystem_%s_bytes", key), *samples = NULL;
    size_t i, j;
    json_t *guest, *filesystem;
    json_array_foreach(rf_report_value(report, "watch.guests"), i, guest)
    {
        rf_autojson json_t *seen = json_object(); /* one duplicate would invalidate the file, and a guest names these */
        json_array_foreach(rf_report_value(guest, "condition.filesystems"), j, filesystem)
        {
            rf_autofree char *guest_name = label_of(guest, "name"), *mount = label_of(filesystem, "mount");
            if (!json_object_get(seen, mount))
                rf_append(&samples, "richtfest_%s{guest=\"%s\",mount=\"%s\"} %lld\n", name, guest_name, mount,
                          rf_json_integer(filesystem, key, 0));
            json_object_set_new(seen, mount, json_true());
        }
    }
    append_family(text, name, help, samples);
}

static void append_applications(char **text, const json_t *report)
{
    rf_autofree char *samples = NULL;
    size_t index;
    json_t *guest;
    json_array_foreach(rf_report_value(report, "watch.guests"), index, guest)
    {
        const json_t *application = rf_report_value(guest, "condition.application");
        rf_autofree char *guest_name = label_of(guest, "name"), *name = label_of(application, "name"),
                         *version = label_of(application, "version");
        if (application)
            rf_append(&samples, "richtfest_guest_application_info{guest=\"%s\",application=\"%s\",version=\"%s\"} 1\n",
                      guest_name, name, version);
    }
    append_family(text, "guest_application_info", "The guest's application and its version.", samples);
}

char *rf_metrics_text(const json_t *report, const json_t *alerts)
{
    char *text = NULL;
    append_header(&text, "info", "The version of Richtfest.");
    rf_append(&text, "richtfest_info{version=\"" RF_VERSION "\"} 1\n");
    append_header(&text, "problems", "Number of open alerts.");
    rf_append(&text, "richtfest_problems %zu\n", json_object_size(alerts));
    append_header(&text, "problem", "One sample per open alert.");
    for (void *at = json_object_iter((json_t *)alerts); at; at = json_object_iter_next((json_t *)alerts, at)) {
        rf_autofree char *key = escaped(json_object_iter_key(at));
        rf_append(&text, "richtfest_problem{key=\"%s\"} 1\n", key);
    }
    for (size_t i = 0; i < RF_COUNT(gauges); i++)
        append_gauge(&text, &gauges[i], report);
    append_filesystems(&text, report, "size", "Size of a file system in the guest.");
    append_filesystems(&text, report, "free", "Free space of a file system in the guest.");
    append_applications(&text, report);
    return text;
}
